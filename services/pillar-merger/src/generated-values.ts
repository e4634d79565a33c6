import {
  type CallContext,
  ColonnadeError,
  type estateGenerateMinionValues,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  BASE_ENV,
  buildMinionNameFacts,
  createOutlineResolver,
  dropUnreferencedHiddenKeys,
  hasOutlineLayer,
  isHiddenKey,
  listReadableReferences,
  type MarkerProblem,
  type MergedRecords,
  toLayeredPillarKeys,
  toResolveError,
} from '@colonnade/merge';
import { GENERATED_PILLAR_PREFIX } from '@colonnade/value/outline';
import type { z } from 'zod';

/** Asks pillar-api to generate a minion's missing values. */
export type RequestGeneratedValues = (
  request: z.output<typeof estateGenerateMinionValues.request>,
  call: CallContext,
) => Promise<z.output<typeof estateGenerateMinionValues.response>>;

type MinionRequest = { token: string; master: string; minionId: string };
type PlannedMerge = {
  plan: { merged: MergedRecords; envs: readonly string[]; closedGate: object | undefined };
};

/**
 * Plans a merge. If the minion lacks some of its generated values, pillar-api creates them and the merge is planned
 * again. This happens before any secret is decrypted, so the merge has only one audit record.
 * @throws ColonnadeError `value_invalid` if a value cannot be generated, `unavailable`, or whatever `read` throws
 */
export async function planMergeWithGeneratedValues<P extends PlannedMerge>(
  request: MinionRequest,
  read: () => Promise<P>,
  requestValues: RequestGeneratedValues,
  call: CallContext,
): Promise<P> {
  const firstRead = await read();
  const { merged, envs, closedGate } = firstRead.plan;
  const missing = closedGate ? undefined : findMissingValues(merged, request);
  if (missing === undefined) return firstRead;
  const { problem, names } = missing;
  if (!envs.includes(BASE_ENV))
    throw toResolveError({
      ...problem,
      reason: 'a value with "per: minion" needs "base" or "auto" in the pillarenv',
    });
  const { token, master, minionId } = request;
  const { refused } = await requestValues({ token, master, minion_id: minionId, names }, call).catch(
    (cause) => {
      const reason = `the minion's own values could not be generated: ${toColonnadeError(cause).message}`;
      throw new ColonnadeError('unavailable', reason, { cause });
    },
  );
  const secondRead = await read();
  const stillMissing = refused[0] && findMissingValues(secondRead.plan.merged, request);
  if (stillMissing === undefined) return secondRead;
  const { reason } =
    refused.find(({ name }) => stillMissing.problemNames.includes(name)) ?? stillMissing.problem;
  throw toResolveError({ ...stillMissing.problem, reason });
}

/**
 * Finds the first marker whose generated value is missing. `names` lists all the missing values, and `problemNames` only
 * those under that marker's key.
 */
function findMissingValues(
  merged: MergedRecords,
  { master, minionId }: MinionRequest,
): { problem: MarkerProblem; names: string[]; problemNames: string[] } | undefined {
  if (!hasUngeneratedReferences(merged)) return undefined;
  const keys = new Map(dropUnreferencedHiddenKeys(toLayeredPillarKeys(merged)).map((key) => [key.name, key]));
  const listMissingNames = (layers: readonly PillarRecord[]) =>
    layers.flatMap(listGeneratedNames).filter((name) => !merged.has(name));
  const names = [...new Set([...keys.values()].flatMap(({ layers }) => listMissingNames(layers)))];
  if (names.length === 0) return undefined;
  // A deep merge may override a recipe, so ask the resolver whether the value is really needed.
  const resolver = createOutlineResolver((name) => keys.get(name), {
    facts: buildMinionNameFacts(master, minionId),
    grains: 'supposed',
  });
  for (const key of keys.values()) if (hasOutlineLayer(key) && !isHiddenKey(key)) resolver.resolve(key.name);
  const [problem] = resolver.problems;
  if (!problem?.lacksGenerated) return undefined;
  const problemNames = listMissingNames(keys.get(problem.name)?.layers ?? []);
  return { problem, names, problemNames: problemNames.length > 0 ? problemNames : names };
}

/** A quick check that runs for every merge, and parses each record only once. */
export function hasUngeneratedReferences(merged: MergedRecords): boolean {
  const hasMissingValue = (record: PillarRecord) =>
    record.isSecret && listGeneratedNames(record).some((name) => !merged.has(name));
  for (const { winner, overrode } of merged.values())
    if (hasMissingValue(winner) || overrode.some(hasMissingValue)) return true;
  return false;
}

/** Stored records are immutable, so the result can be cached. */
const generatedNamesCache = new WeakMap<PillarRecord, readonly string[]>();

function listGeneratedNames(record: PillarRecord): readonly string[] {
  let names = generatedNamesCache.get(record);
  if (names === undefined) {
    names = listReadableReferences(record).filter((name) => name.startsWith(GENERATED_PILLAR_PREFIX));
    generatedNamesCache.set(record, names);
  }
  return names;
}
