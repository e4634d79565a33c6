import {
  type Call,
  COLLECTIONS_KEY,
  ColonnadeError,
  isStopName,
  LIMITS,
  type mergerCompile,
  quantity,
  splitOrder,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { EstateView } from '@colonnade/merge';
import {
  createResolver,
  type Facts,
  factsOf,
  faultError,
  hasDefinitions,
  isHidden,
  isOutlined,
  isStandIn,
  type LayeredKey,
  layeredKeys,
  type Merged,
  mergeValues,
  type PillarenvPolicy,
  planMerge,
  withPolicies,
} from '@colonnade/merge';
import { canonicalText, type Value, type ValueObject } from '@colonnade/value';
import type { z } from 'zod';
import type { EstateCache } from './estate-cache.ts';
import { readGrains } from './read-grains.ts';
import { secretSources } from './serve-generation.ts';

type Request = z.output<typeof mergerCompile.request>;
type Answer = z.output<typeof mergerCompile.response>;
type Item = Answer['items'][number];

type Deps = { estate: Pick<EstateCache, 'read'>; policy: PillarenvPolicy };
/** The values that references can read under `colonnade`. */
type Own = { facts: Facts; grains: ValueObject | undefined };
/** An item and its size in the response. */
type Weighed = { item: Item; bytes: number };

/**
 * Compiles pillars for as many of the minions as fit in `LIMITS.compileBytes`, and at least one, from a single snapshot
 * of the estate. It follows the same rules as a merge with `auto`, but decrypts no secrets and registers no minions.
 * @throws ColonnadeError `unavailable`
 */
export async function compilePillars(
  { minions, fresh = false }: Request,
  { estate, policy }: Deps,
  call: Call,
): Promise<Answer> {
  const compute = (view: EstateView) => {
    const items: Item[] = [];
    let sum = 0;
    let largest = 0;
    for (const minion of minions) {
      // Stop if another pillar the size of the largest so far wouldn't fit. Compiling it for nothing would delay
      // masters' requests.
      if (items.length > 0 && sum + largest > LIMITS.compileBytes) break;
      const { item, bytes } = compileOne(view, minion, policy);
      sum += bytes;
      if (items.length > 0 && sum > LIMITS.compileBytes) break;
      largest = Math.max(largest, bytes);
      items.push(item);
    }
    return items;
  };
  const { clock, result } = await estate.read(call, compute, { fresh });
  return { clock: clock.tick, items: result };
}

function compileOne(
  view: EstateView,
  { master, minion_id: minionId }: Request['minions'][number],
  policy: PillarenvPolicy,
): Weighed {
  try {
    const request = { master, minionId, pillarenv: 'auto', tokenId: undefined };
    const plan = planMerge(view, request, policy);
    if (plan.kind === 'merged') {
      const own = { facts: factsOf(master, minionId), grains: readGrains(view, request, plan.merged) };
      return weigh(plan, own, view.master(master)?.serve === 'generation');
    }
    throw new ColonnadeError('unknown_minion', 'the minion is not registered with this master');
  } catch (thrown) {
    // Pass other errors on. If the view was missing data, the cache fetches it and runs this again.
    if (!(thrown instanceof ColonnadeError)) throw thrown;
    return { item: failed(thrown), bytes: ERROR_BYTES };
  }
}

/** The estimated size of an error in the response. */
const ERROR_BYTES = 256;

/**
 * Builds a minion's result and measures it. A pillar that is too large for a message becomes an error, which lasts
 * until the minion has fewer or smaller pillars.
 */
function weigh(
  { merged, collections }: { merged: Merged; collections: string[] },
  own: Own,
  isServed: boolean,
): Weighed {
  let bytes = ERROR_BYTES;
  const keys = layeredKeys(merged);
  const compiled = resultOf(merged, keys, own);
  // A generation that is served needs even an empty list, to tell it from one that an earlier release compiled.
  if (isServed || collections.length > 0) compiled.pillar[COLLECTIONS_KEY] = collections;
  const result = isServed ? { ...compiled, sources: secretSources(merged, own.grains) } : compiled;
  // Measure the result rather than the records, because the records include directives that this minion's rules don't
  // use.
  if (isServed || hasDefinitions(merged) || keys.some(isOutlined))
    bytes += Buffer.byteLength(canonicalText(result));
  else {
    bytes += Buffer.byteLength(JSON.stringify(collections));
    for (const record of keys.flatMap(({ layers }) => layers)) bytes += recordBytes(record);
  }
  if (bytes <= LIMITS.compilePillarBytes) return { item: { ok: true, result }, bytes };
  const why = `its ${quantity(merged.size, 'pillar is', 'pillars are')} ${bytes} bytes, over the ${LIMITS.compilePillarBytes} that are compiled for a minion`;
  return { item: failed(new ColonnadeError('too_large', why)), bytes };
}

function failed({ code, message }: ColonnadeError): Item {
  return { ok: false, error: { code, message } };
}

function resultOf(
  merged: Merged,
  keys: readonly LayeredKey[],
  own: Own,
): { pillar: ValueObject; secrets: string[] } {
  const pillar: { [name: string]: Value } = Object.create(null);
  const secrets: string[] = [];
  for (const [name, value] of resolveBlind(keys, own)) {
    pillar[name] = value;
    if (isStandIn(value)) secrets.push(name);
  }
  for (const { name, strategy, layers } of keys.filter((key) => !isOutlined(key))) {
    const values = layers.map(({ value }) => splitOrder(value).value);
    const isSecret = layers.some((record) => record.isSecret);
    // Encrypted values cannot be merged, so hooks get the individual layers.
    const inParts = isSecret && values.length > 1;
    pillar[name] = inParts ? { $enc: { merge: strategy, parts: values } } : mergeValues(values, strategy);
    if (isSecret) secrets.push(name);
  }
  return { pillar: withPolicies(pillar, merged, true), secrets: secrets.sort() };
}

/**
 * Resolves the visible names that have outlines, with a placeholder for each secret.
 * @throws ColonnadeError `value_invalid`, or `unavailable` if a generated value doesn't exist yet, so that hook-runner
 * retries
 */
function resolveBlind(keys: readonly LayeredKey[], own: Own): [name: string, value: Value][] {
  const delivered = keys.filter((key) => isOutlined(key) && !isHidden(key));
  if (delivered.length === 0) return [];
  const byName = new Map(keys.map((key) => [key.name, key]));
  const { resolve, faults } = createResolver((name) => byName.get(name), own);
  const values = delivered.map(({ name }): [string, Value] => [name, resolve(name).value]);
  const [fault] = faults;
  if (fault === undefined) return values.filter(([name]) => !isStopName(name));
  const error = faultError(fault);
  throw fault.lacksGenerated ? new ColonnadeError('unavailable', error.message) : error;
}

/** Stored records are immutable, so each value is measured only once. */
const measured = new WeakMap<PillarRecord, number>();

/** Returns the size of a pillar's stored value in UTF-8 bytes. */
export function valueBytes(record: PillarRecord): number {
  const known = measured.get(record);
  if (known !== undefined) return known;
  const bytes = Buffer.byteLength(canonicalText(record.value));
  measured.set(record, bytes);
  return bytes;
}

/**
 * Returns one pillar's size in the compiled output, including its name and punctuation. A secret's name counts twice,
 * because it also appears in the list of secrets.
 */
function recordBytes(record: PillarRecord): number {
  const name = Buffer.byteLength(canonicalText(record.name)) + 2;
  return (record.isSecret ? 2 : 1) * name + valueBytes(record);
}
