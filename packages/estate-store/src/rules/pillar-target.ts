import {
  ColonnadeError,
  collectionEnv,
  minionEnv,
  missingRecordErrorOptions,
  parseEnv,
  type ResolvedTarget,
} from '@colonnade/contracts/basics';

/** The record that a pillar belongs to, which must exist. A root pillar has none. */
export type RequiredTarget =
  | { kind: 'collection'; id: string }
  | { kind: 'minion'; master: string; id: string }
  | { kind: 'task' | 'task_tpl'; id: string };

/**
 * Returns the target that must exist for this pillar. It is checked in the transaction that creates the pillar, because
 * it may have been deleted or given to another owner since the caller resolved it.
 * @throws ColonnadeError bad_request if the pillarenv does not match the minion
 */
export function getRequiredTarget({ tgtType, tgtId, pillarenv }: ResolvedTarget): RequiredTarget | undefined {
  if (tgtType === 'root') return undefined;
  if (tgtType !== 'minion') return { kind: tgtType, id: tgtId };
  const env = parseEnv(pillarenv);
  if (env.kind !== 'minion' || pillarenv !== minionEnv(tgtId, env.master)) {
    throw new ColonnadeError('bad_request', 'the pillarenv does not match the minion', {
      field: 'pillarenv',
    });
  }
  return { kind: 'minion', master: env.master, id: tgtId };
}

/** Returns the master of a minion's pillar, or undefined for any other pillar. */
export function getPillarMaster(tgtType: string, tgtId: string, pillarenv: string): string | undefined {
  const prefix = minionEnv(tgtId, '');
  return tgtType === 'minion' && pillarenv.startsWith(prefix) ? pillarenv.slice(prefix.length) : undefined;
}

/** @throws ColonnadeError not_found | conflict (the pillarenv names another owner) */
export function checkCollectionTarget(
  { tgtId, pillarenv }: ResolvedTarget,
  collection: { owner: string } | undefined,
): void {
  if (collection === undefined)
    throw new ColonnadeError(
      'not_found',
      'no such collection',
      missingRecordErrorOptions('collection', 'tgtId'),
    );
  if (pillarenv === collectionEnv(tgtId, collection.owner)) return;
  throw new ColonnadeError(
    'conflict',
    'the pillarenv does not match the environment of the collection and its owner',
  );
}

/** @throws ColonnadeError unknown_minion */
export function checkMinionTarget(exists: boolean): void {
  if (exists) return;
  throw new ColonnadeError('unknown_minion', 'the master has no such minion', { field: 'tgtId' });
}

/**
 * A pid identifies one pillar permanently.
 * @throws ColonnadeError conflict
 */
export function checkPidUnused(isUsed: boolean): void {
  if (isUsed) throw new ColonnadeError('conflict', 'the pid was used before');
}

/** The error for a pillar that has the same target, name and pillarenv as an existing one. */
export function duplicatePillarError(): ColonnadeError {
  return new ColonnadeError('already_exists', 'the target already has a pillar with this name');
}
