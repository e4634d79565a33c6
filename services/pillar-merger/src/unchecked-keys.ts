// Hooks see only the scopes of `auto`. The pillars of tasks and other environments are served live, on top of a generation.
import { ColonnadeError, MERGE_OPTIONS_PILLAR, parseEnv } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  dropUnreferencedHiddenKeys,
  isHiddenKey,
  type LayeredPillarKey,
  listGrainPaths,
  type MergedRecords,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { getDefinitionKind } from '@colonnade/policies';

type AcceptedNames = {
  has(name: string): boolean;
  /** Whether the name's current value under `auto` is the accepted one. */
  isUnchanged(name: string): boolean;
};

export function createPendingChangesError(): ColonnadeError {
  return new ColonnadeError(
    'forbidden',
    'the hooks have not accepted the latest changes to its pillar, and the last accepted one cannot answer this pillarenv. Run "colonnade explain" to see what is waiting, or use the pillarenv auto',
  );
}

/**
 * Returns the keys that replace accepted ones or are added to them.
 * @throws ColonnadeError `forbidden` if one of them could carry a change that the hooks have not accepted
 */
export function listUncheckedKeys(
  live: MergedRecords,
  autoScopes: readonly string[],
  accepted: AcceptedNames,
): LayeredPillarKey[] {
  const isFromTask = ({ pillarenv }: PillarRecord) => parseEnv(pillarenv).kind === 'task';
  const isUnchecked = ({ pillarenv }: PillarRecord) => !autoScopes.includes(pillarenv);
  const taskKeys = [...live]
    .filter(([name, { winner }]) => isFromTask(winner) && getDefinitionKind(name) === undefined)
    .map(([name, { winner }]): LayeredPillarKey => ({ name, strategy: 'whole', layers: [winner] }));
  const otherNames = new Set(
    [...live]
      .filter(([, { winner, overrode }]) => !isFromTask(winner) && [winner, ...overrode].some(isUnchecked))
      .map(([name]) => name),
  );
  if (otherNames.size === 0) return taskKeys;
  const liveKeys = toLayeredPillarKeys(live);
  const otherKeys = liveKeys.filter(({ name, layers }) => otherNames.has(name) && layers.some(isUnchecked));
  // A generation has its policies already ordered, its values already merged, and only the grains that it needed.
  const isSeparable = ({ name, layers }: LayeredPillarKey) =>
    getDefinitionKind(name) === undefined && (layers.every(isUnchecked) || accepted.isUnchanged(name));
  if (
    otherNames.has(MERGE_OPTIONS_PILLAR) ||
    !otherKeys.every(isSeparable) ||
    listGrainPaths(otherKeys).length > 0
  )
    throw createPendingChangesError();
  const unseenHiddenKeys = liveKeys.filter(
    (key) => isHiddenKey(key) && !accepted.has(key.name) && !otherKeys.includes(key),
  );
  return [...otherKeys, ...dropUnreferencedHiddenKeys([...otherKeys, ...unseenHiddenKeys]), ...taskKeys];
}
