// Answers a request for only some of the scopes of `auto`, such as Salt.Box's `base`, by merging them as they were accepted.
import { type HookAcceptedPillar, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  dropUnreferencedHiddenKeys,
  type LayeredPillarKey,
  listGrainPaths,
  type MergedRecords,
  mergeScopes,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { digestLayer, listRecords } from './provenance.ts';
import { createPendingChangesError } from './unchecked-keys.ts';

/** The requested scopes in order, with the current pillars of those that hooks see. */
export type RequestedScopes = ReadonlyMap<string, readonly PillarRecord[] | undefined>;

/**
 * Takes each accepted value from the estate if it is still there, and otherwise from the generation.
 * @throws ColonnadeError `forbidden` if neither has it, because it was overridden or deep-merged and has changed since
 */
export function mergeAcceptedScopes(
  requested: RequestedScopes,
  live: MergedRecords,
  { provenance }: HookAcceptedPillar,
  acceptedKeys: readonly LayeredPillarKey[],
): MergedRecords {
  if (provenance === undefined) throw createPendingChangesError();
  const acceptedLayers = new Map(acceptedKeys.map(({ name, layers }) => [name, layers]));
  const lost = new Set<PillarRecord>();
  const merged = mergeScopes([...requested.keys()], (pillarenv) => {
    const current = requested.get(pillarenv);
    if (current === undefined) return listRecords(live).filter((record) => record.pillarenv === pillarenv);
    const currentByName = new Map(current.map((record) => [record.name, record]));
    const { digests = [] } = provenance.scopes.find((scope) => scope.pillarenv === pillarenv) ?? {};
    return digests.map(([name, digest]) => {
      const candidates = [currentByName.get(name) ?? [], acceptedLayers.get(name) ?? []].flat();
      const match = candidates.find((candidate) => digestLayer(candidate) === digest);
      if (match === undefined && name === MERGE_OPTIONS_PILLAR) throw createPendingChangesError();
      // `mergeScopes` tells records apart by their IDs, which a generation doesn't keep.
      const record = { name, value: null, isSecret: false, ...match, pid: pillarenv } as PillarRecord;
      if (match === undefined) lost.add(record);
      return record;
    });
  });
  const keys = dropUnreferencedHiddenKeys(toLayeredPillarKeys(merged));
  // A generation has only the grains that `auto` needed.
  const acceptedGrains = new Set(listGrainPaths(acceptedKeys).map((path) => JSON.stringify(path)));
  if (
    keys.some(({ layers }) => layers.some((record) => lost.has(record))) ||
    listGrainPaths(keys).some((path) => !acceptedGrains.has(JSON.stringify(path)))
  )
    throw createPendingChangesError();
  return merged;
}
