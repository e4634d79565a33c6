// The digest of all secrets in a minion's scopes, from which used-digest.ts starts.
import { hash } from 'node:crypto';
import { ENC_MARKER, MERGE_OPTIONS_PILLAR, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  buildMinionNameFacts,
  createOutlineResolver,
  type EstateLookup,
  getInventoryGrains,
  listLookupSecrets,
  listMentionedLookupNames,
  listPillarGrainPaths,
  listReadableReferences,
  memoize,
  memoizeByScopes,
  mergeScopes,
  pickRecords,
  type Scope,
  toLayeredPillarKeys,
  unlessInvalid,
  withReferencedNames,
} from '@colonnade/merge';
import { stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';

type Minion = { master: string; minionId: string };

/**
 * Returns a digest that changes along with any value that a minion can look up, for as long as its use is unknown. It
 * is undefined if the minion has no lookup secrets. Records determine all values but those that depend on a grain, so only
 * those are resolved for each minion.
 * @param mergeOrder the minion's scopes under `auto`
 */
export function digestLookupSecrets(
  view: EstateLookup,
  { master, minionId }: Minion,
  mergeOrder: readonly string[],
): string | undefined {
  const scopes = mergeOrder.map(view.scope);
  if (scopes.every((scope) => listLookupSecrets(scope).length === 0)) return undefined;
  const { digest, grainDependent } = summarizeSources(scopes);
  // Until the migration, a merger of the previous release may compile the same minion.
  if (grainDependent.length === 0 || view.isUnmigrated?.()) return digest;
  return digestValue([digest, resolveSecrets(view, { master, minionId }, mergeOrder, grainDependent)]);
}

/** Leaves out the scopes that no secret draws on, so that minions share a summary even if they have pillars of their own. */
function summarizeSources(scopes: readonly Scope[]) {
  const sources = new Set(
    scopes.filter((scope) => listLookupSecrets(scope).length + listMentionedLookupNames(scope).length > 0),
  );
  for (;;) {
    const summary = summarizeScopes(scopes.filter((scope) => sources.has(scope)));
    const added = scopes.filter(
      (scope) => !sources.has(scope) && scope.some(({ name }) => summary.names.has(name)),
    );
    if (added.length === 0) return summary;
    for (const scope of added) sources.add(scope);
  }
}

const summarizeScopes = memoizeByScopes((scopes) => {
  const summaries = scopes.filter((scope) => listLookupSecrets(scope).length > 0).map(summarizeScope);
  const references = summaries.flatMap((summary) => summary.references);
  // A visible pillar can be merged into a secret of the same name.
  const mentioned = scopes.flatMap(listMentionedLookupNames);
  const names = withReferencedNames(scopes, [MERGE_OPTIONS_PILLAR, ...references, ...mentioned]);
  const picked = scopes.map((scope) => pickRecords(scope, names));
  const hasGrains = summaries.some((summary) => summary.hasGrains) || picked.flat().some(refersToGrains);
  return {
    names,
    digest: digestValue([
      summaries.map(({ digest }) => digest),
      picked.flatMap((records) => records.map(digestRecord).sort()),
    ]),
    grainDependent: hasGrains ? listGrainDependentSecrets(scopes) : [],
  };
});

function listGrainDependentSecrets(scopes: readonly Scope[]): string[] {
  const secrets = new Set(scopes.flatMap(listLookupSecrets).map(({ name }) => name));
  return [...secrets].sort().filter((secret) => {
    const names = withReferencedNames(scopes, [secret]);
    return scopes.some((scope) => pickRecords(scope, names).some(refersToGrains));
  });
}

const refersToGrains = (record: PillarRecord): boolean => listPillarGrainPaths(record).length > 0;

/** Resolves each secret by itself, as a lookup does, with stand-ins for what is encrypted. */
function resolveSecrets(
  view: EstateLookup,
  { master, minionId }: Minion,
  mergeOrder: readonly string[],
  secrets: readonly string[],
): Value[] {
  const names = withReferencedNames(mergeOrder.map(view.scope), [MERGE_OPTIONS_PILLAR, ...secrets]);
  const merged = mergeScopes(mergeOrder, (scope) => pickRecords(view.scope(scope), names));
  const keys = new Map(toLayeredPillarKeys(merged).map((key) => [key.name, key]));
  const options = {
    facts: buildMinionNameFacts(master, minionId),
    grains: getInventoryGrains(view.inventory(master, minionId)),
    assumeGenerated: true,
  };
  const resolveSecret = (name: string) => {
    const { resolve, problems } = createOutlineResolver((other) => keys.get(other), options);
    const { value } = resolve(name);
    return problems.length === 0 ? [value] : null;
  };
  return secrets.map((name) => unlessInvalid(() => resolveSecret(name)) ?? null);
}

const summarizeScope = memoize((scope: Scope) => {
  const secrets = listLookupSecrets(scope);
  return {
    digest: digestValue(secrets.map(digestRecord).sort()),
    references: secrets.flatMap(listReadableReferences),
    hasGrains: secrets.some(refersToGrains),
  };
});

/** A secret field gets a new ID with each value. A rewrap changes neither these IDs nor a whole secret's ciphertext. */
export const digestRecord = memoize(({ name, value, isSecret }: PillarRecord) => {
  if (!isSecret) return digestValue([name, value]);
  const outline = readOutline(value);
  const envelope = (value as ValueObject | null)?.[ENC_MARKER] as ValueObject | undefined;
  return digestValue([name, outline ? outline.value : (envelope?.ct_b64 ?? null)]);
});

export function digestValue(value: Value): string {
  return hash('sha256', stringifyOrdered(value)).slice(0, 32);
}
