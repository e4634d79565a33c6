import { hash } from 'node:crypto';
import { ColonnadeError, ENC_MARKER, MERGE_OPTIONS_PILLAR, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  buildMinionNameFacts,
  createOutlineResolver,
  type EstateLookup,
  getInventoryGrains,
  listPillarGrainPaths,
  mergeScopes,
  resolveScopes,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { listReferencedNames } from '../generated-values.ts';
import {
  listLookupSecrets,
  listMentionedLookupNames,
  memoize,
  memoizeByScopes,
  pickRecords,
  type Scope,
  withReferencedNames,
} from './scope-index.ts';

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
  const minion = view.minion(master, minionId);
  if (minion === undefined || mergeOrder.every((scope) => listLookupSecrets(view.scope(scope)).length === 0))
    return undefined;
  const membershipOrder = resolveScopes(AUTO_ENV, minion, view.tree(), undefined, false).scopes;
  // Digests are stored, and follow the order of the memberships. Always using the other would make every minion `behind`.
  const scopes = canRankChangeValue(view, membershipOrder, mergeOrder) ? mergeOrder : membershipOrder;
  const { digest, grainDependent } = summarizeSources(scopes.map(view.scope));
  // Until the migration, a merger of the previous release may compile the same minion.
  if (grainDependent.length === 0 || view.isUnmigrated?.()) return digest;
  return digestValue([digest, resolveSecrets(view, { master, minionId }, mergeOrder, grainDependent)]);
}

/** The two orders differ only in `MASTER.secrets`, which the merge puts right after `base`. */
function canRankChangeValue(
  view: EstateLookup,
  membershipOrder: readonly string[],
  [, lowest]: readonly string[],
): boolean {
  if (lowest === undefined) return false;
  return membershipOrder
    .slice(1, membershipOrder.indexOf(lowest))
    .some((scope) => shareName([view.scope(lowest), view.scope(scope)]));
}

const shareName = memoizeByScopes(([first = [], second = []]) => {
  const names = second.map(({ name }) => name);
  return pickRecords(first, names).length > 0;
});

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
  return secrets.map((name) => {
    try {
      const { resolve, problems } = createOutlineResolver((other) => keys.get(other), options);
      const { value } = resolve(name);
      return problems.length === 0 ? [value] : null;
    } catch (error) {
      // A damaged outline fails only the lookups that use it.
      if (error instanceof ColonnadeError) return null;
      throw error;
    }
  });
}

const summarizeScope = memoize((scope: Scope) => {
  const secrets = listLookupSecrets(scope);
  return {
    digest: digestValue(secrets.map(digestRecord).sort()),
    references: secrets.flatMap((record) => [...listReferencedNames(record)]),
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
