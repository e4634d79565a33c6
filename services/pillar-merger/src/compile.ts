import {
  type CallContext,
  COLLECTIONS_PILLAR_PATH,
  ColonnadeError,
  formatQuantity,
  isExportStopPillarName,
  LIMITS,
  LOOKUP_DIGEST_KEY,
  type mergerCompile,
  splitKeyOrder,
} from '@colonnade/contracts';
import type { EstateReader, PillarRecord, SecretUse } from '@colonnade/estate-store';
import {
  buildMinionNameFacts,
  createOutlineResolver,
  type EstateLookup,
  hasOutlineLayer,
  hasPolicyDefinitions,
  isHiddenKey,
  isSecretStandIn,
  type LayeredPillarKey,
  type MergedRecords,
  type MinionNameFacts,
  mergeValues,
  type PillarenvPolicy,
  toLayeredPillarKeys,
  toResolveError,
  withPolicies,
} from '@colonnade/merge';
import {
  attachRawJson,
  stringifyCanonical,
  stringifyOrdered,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import type { z } from 'zod';
import type { EstateCache } from './estate-cache.ts';
import type { CachedView } from './estate-view.ts';
import { planPillar } from './lookups/plan.ts';
import { digestMinionLookups } from './lookups/used-digest.ts';
import { buildProvenance } from './provenance.ts';
import { readReferencedGrains } from './read-grains.ts';
import { snapshotSecretLayers } from './serve-generation.ts';

type CompileRequest = z.output<typeof mergerCompile.request>;
type CompileResponse = z.output<typeof mergerCompile.response>;
type CompileItem = CompileResponse['items'][number];

type Deps = {
  estate: Pick<EstateCache, 'read'>;
  policy: PillarenvPolicy;
  getSecretUses: EstateReader['getSecretUses'];
};
/** The values that references can read under `colonnade`. */
type MinionContext = { facts: MinionNameFacts; grains: ValueObject | undefined };
/** An item and its size in the response. */
type SizedItem = { item: CompileItem; bytes: number };

/**
 * Compiles pillars for as many of the minions as fit in `LIMITS.compileBytes`, and at least one, from a single snapshot
 * of the estate. It follows the same rules as a merge with `auto`, but decrypts no secrets and registers no minions.
 * @throws ColonnadeError `unavailable`
 */
export async function compilePillars(
  { minions, fresh = false }: CompileRequest,
  { estate, policy, getSecretUses }: Deps,
  call: CallContext,
): Promise<CompileResponse> {
  const { uses = [], error }: { uses?: SecretUse[]; error?: unknown } = await getSecretUses(
    minions.map(({ master, minion_id: id }) => ({ master, id })),
  ).then(
    (uses) => ({ uses }),
    (error) => ({ error }),
  );
  const compute = (view: CachedView) => {
    // An unmigrated store has no such records.
    if (error !== undefined && !view.isUnmigrated?.()) throw error;
    const items: CompileItem[] = [];
    let totalBytes = 0;
    let largestBytes = 0;
    for (const [index, minion] of minions.entries()) {
      // Stop if another pillar the size of the largest so far wouldn't fit. Compiling it for nothing would delay
      // masters' requests.
      if (items.length > 0 && totalBytes + largestBytes > LIMITS.compileBytes) break;
      const { item, bytes } = compileMinion(view, minion, policy, uses[index]);
      totalBytes += bytes;
      if (items.length > 0 && totalBytes > LIMITS.compileBytes) break;
      largestBytes = Math.max(largestBytes, bytes);
      items.push(item);
    }
    return items;
  };
  // A rewrap doesn't invalidate the cache, and a generation that is served must not keep secrets under an old key.
  const computeUnlessServed = (view: CachedView) =>
    !fresh && minions.some(({ master }) => view.servesGenerations(master)) ? undefined : compute(view);
  const first = await estate.read(call, computeUnlessServed, { fresh });
  if (first.result !== undefined) return { clock: first.clock.tick, items: first.result };
  const { clock, result } = await estate.read(call, compute, { fresh: true });
  return { clock: clock.tick, items: result };
}

/**
 * Compiles a minion's pillar as hooks see it.
 * @param use without it, the minion counts as using every secret
 * @throws ColonnadeError
 */
export function compileForHooks(
  view: EstateLookup,
  { master, minionId }: { master: string; minionId: string },
  policy: PillarenvPolicy,
  use?: SecretUse,
) {
  const request = { master, minionId, pillarenv: 'auto', tokenId: undefined };
  const plan = planPillar(view, request, policy);
  if (plan.kind !== 'merged')
    throw new ColonnadeError('unknown_minion', 'the minion is not registered with this master');
  const { merged, collections } = plan;
  const grains = readReferencedGrains(view, request, merged);
  const keys = toLayeredPillarKeys(merged);
  const compiled = buildCompiledPillar(merged, keys, {
    facts: buildMinionNameFacts(master, minionId),
    grains,
  });
  // With `serve: generation`, a missing list means that the memberships are unknown. For other masters, installing a
  // hook must not change the policies.
  if (collections.length > 0 || view.master(master)?.serve === 'generation')
    compiled.pillar[COLLECTIONS_PILLAR_PATH] = collections;
  const lookupDigest = digestMinionLookups({ view, master, minionId, scopes: plan.scopes }, use);
  if (lookupDigest !== undefined) compiled.pillar[LOOKUP_DIGEST_KEY] = { secrets: lookupDigest };
  return { compiled, merged, keys, collections, grains };
}

function compileMinion(
  view: CachedView,
  { master, minion_id: minionId }: CompileRequest['minions'][number],
  policy: PillarenvPolicy,
  use: SecretUse | undefined,
): SizedItem {
  try {
    const minion = { master, minionId };
    return buildSizedItem(compileForHooks(view, minion, policy, use), view, minion);
  } catch (error) {
    // Pass other errors on. If the view was missing data, the cache fetches it and runs this again.
    if (!(error instanceof ColonnadeError)) throw error;
    return { item: toFailedItem(error), bytes: ERROR_BYTES };
  }
}

/** The estimated size of an error in the response. */
const ERROR_BYTES = 256;

/**
 * Builds a minion's result and measures it. A pillar that is too large for a message becomes an error, which lasts
 * until the minion has fewer or smaller pillars.
 */
function buildSizedItem(
  { compiled, merged, keys, collections, grains }: ReturnType<typeof compileForHooks>,
  view: CachedView,
  minion: { master: string; minionId: string },
): SizedItem {
  let bytes = ERROR_BYTES;
  const servesGeneration = view.servesGenerations(minion.master);
  const result: Extract<CompileItem, { ok: true }>['result'] = { ...compiled };
  if (servesGeneration) result.sources = snapshotSecretLayers(merged, grains);
  if (servesGeneration && !view.isUnmigrated?.())
    result.provenance = buildProvenance(minion, result, merged, view.generationKey(minion.master));
  // Measure the result rather than the records, because the records include directives that this minion's rules don't
  // use.
  if (servesGeneration || hasPolicyDefinitions(merged) || keys.some(hasOutlineLayer)) {
    // The response reuses this text, so the pillar is serialized only once.
    const json = stringifyOrdered(compiled.pillar);
    attachRawJson(compiled.pillar, json);
    bytes +=
      Buffer.byteLength(json) + Buffer.byteLength(stringifyOrdered({ ...result, pillar: {} } as Value));
  } else {
    bytes += Buffer.byteLength(JSON.stringify(collections));
    for (const record of keys.flatMap(({ layers }) => layers)) bytes += measureRecordBytes(record);
  }
  if (bytes <= LIMITS.compilePillarBytes) return { item: { ok: true, result }, bytes };
  const reason = `its ${formatQuantity(merged.size, 'pillar is', 'pillars are')} ${bytes} bytes, over the ${LIMITS.compilePillarBytes} that are compiled for a minion`;
  return { item: toFailedItem(new ColonnadeError('too_large', reason)), bytes };
}

function toFailedItem({ code, message }: ColonnadeError): CompileItem {
  return { ok: false, error: { code, message } };
}

function buildCompiledPillar(
  merged: MergedRecords,
  keys: readonly LayeredPillarKey[],
  context: MinionContext,
): { pillar: ValueObject; secrets: string[] } {
  const pillar: { [name: string]: Value } = Object.create(null);
  const secrets: string[] = [];
  for (const [name, value] of resolveWithPlaceholders(keys, context)) {
    pillar[name] = value;
    if (isSecretStandIn(value)) secrets.push(name);
  }
  for (const { name, strategy, layers } of keys.filter((key) => !hasOutlineLayer(key))) {
    const values = layers.map(({ value }) => splitKeyOrder(value).value);
    const isSecret = layers.some((record) => record.isSecret);
    // Encrypted values cannot be merged, so hooks get the individual layers.
    const isLayeredSecret = isSecret && values.length > 1;
    pillar[name] = isLayeredSecret
      ? { $enc: { merge: strategy, parts: values } }
      : mergeValues(values, strategy);
    if (isSecret) secrets.push(name);
  }
  return { pillar: withPolicies(pillar, merged, true), secrets: secrets.sort() };
}

/**
 * Resolves the visible names that have outlines, with a placeholder for each secret.
 * @throws ColonnadeError `value_invalid`, or `unavailable` if a generated value doesn't exist yet, so that hook-runner
 * retries
 */
function resolveWithPlaceholders(
  keys: readonly LayeredPillarKey[],
  context: MinionContext,
): [name: string, value: Value][] {
  const deliveredKeys = keys.filter((key) => hasOutlineLayer(key) && !isHiddenKey(key));
  if (deliveredKeys.length === 0) return [];
  const byName = new Map(keys.map((key) => [key.name, key]));
  const { resolve, problems } = createOutlineResolver((name) => byName.get(name), context);
  const values = deliveredKeys.map(({ name }): [string, Value] => [name, resolve(name).value]);
  const [problem] = problems;
  if (problem === undefined) return values.filter(([name]) => !isExportStopPillarName(name));
  const error = toResolveError(problem);
  throw problem.lacksGenerated ? new ColonnadeError('unavailable', error.message) : error;
}

/** Stored records are immutable, so each value is measured only once. */
const sizeCache = new WeakMap<PillarRecord, number>();

/** Returns the size of a pillar's stored value in UTF-8 bytes. */
export function measureValueBytes(record: PillarRecord): number {
  const cachedBytes = sizeCache.get(record);
  if (cachedBytes !== undefined) return cachedBytes;
  const bytes = Buffer.byteLength(stringifyCanonical(record.value));
  sizeCache.set(record, bytes);
  return bytes;
}

/**
 * Returns one pillar's size in the compiled output, including its name and punctuation. A secret's name counts twice,
 * because it also appears in the list of secrets.
 */
function measureRecordBytes(record: PillarRecord): number {
  const nameBytes = Buffer.byteLength(stringifyCanonical(record.name)) + 2;
  return (record.isSecret ? 2 : 1) * nameBytes + measureValueBytes(record);
}
