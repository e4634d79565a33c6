import {
  ColonnadeError,
  collectionEnv,
  type DecryptContext,
  minionEnv,
  parseEnv,
  pillarAad,
  ROOT_TGT_ID,
  type TgtType,
  taskEnv,
  taskTemplateEnv,
  zCollectionId,
  zMasterIdOrServices,
  zMinionId,
  zPillarName,
  zPlainEnv,
  zTaskId,
  zTemplateId,
  zUserSub,
} from '@colonnade/contracts';

/** Builds the AAD for a context's data, in Salt.Box's format. The context must have passed one of the checks below. */
export function buildAad(context: DecryptContext): string {
  return pillarAad({
    tgtType: context.tgt_type,
    tgtId: context.tgt_id,
    pillarenv: context.pillarenv,
    name: context.name,
  });
}

/**
 * Checks that pillar-api may encrypt under this context. The target must be in canonical form and follow our naming
 * rules, so that no two targets share an AAD.
 * @throws ColonnadeError `bad_request`
 */
export function checkSealContext(context: DecryptContext): void {
  const name = zPillarName.safeParse(context.name);
  if (!name.success)
    throw badRequestError(name.error.issues[0]?.message ?? 'pillar name is not allowed', 'context.name');
  if (!isCanonical(context)) {
    throw badRequestError(
      `tgt_type ${context.tgt_type}, tgt_id and pillarenv do not match each other`,
      'context',
    );
  }
}

/**
 * Accepts any context that a record could have been encrypted under. Older records may format tgt_id differently, but
 * their pillarenv must still be of the kind that matches their tgt_type.
 * @throws ColonnadeError `bad_request`
 */
export function checkOpenContext(context: DecryptContext): void {
  if (inferTargetType(context.pillarenv) !== context.tgt_type) {
    throw badRequestError(`pillarenv is not valid for tgt_type ${context.tgt_type}`, 'context.pillarenv');
  }
}

/**
 * Accepts only scopes that could belong to this minion: plain environments, its own scope, collections and tasks. This
 * service doesn't read the estate, so the merger decides which of those actually apply. A task scope must match the
 * task in tgt_id, and task template defaults are never part of a merge.
 * @throws ColonnadeError `kms_refused`
 */
export function assertScopeAllowedForMinion(
  context: Omit<DecryptContext, 'name'>,
  master: string,
  minionId: string,
): void {
  // The parts of an AAD are joined with ":", so a tgt_id that contains a colon could smuggle in another minion's scope.
  if (context.tgt_id.includes(':'))
    throw new ColonnadeError('kms_refused', 'tgt_id contains ":"', { field: 'context' });
  const env = parseEnv(context.pillarenv);
  const allowed =
    (context.tgt_type === 'root' && env.kind === 'plain') ||
    (context.tgt_type === 'collection' && env.kind === 'collection') ||
    (context.tgt_type === 'task' && env.kind === 'task' && env.taskId === context.tgt_id) ||
    (context.tgt_type === 'minion' && context.pillarenv === minionEnv(minionId, master));
  if (!allowed) {
    throw new ColonnadeError('kms_refused', 'the scope cannot belong to this minion of this master', {
      field: 'context',
    });
  }
}

export function isCanonical({ tgt_type, tgt_id, pillarenv }: DecryptContext): boolean {
  const env = parseEnv(pillarenv);
  switch (tgt_type) {
    case 'root':
      return tgt_id === ROOT_TGT_ID && zPlainEnv.safeParse(pillarenv).success;
    case 'minion':
      return (
        env.kind === 'minion' &&
        zMinionId.safeParse(tgt_id).success &&
        zMasterIdOrServices.safeParse(env.master).success &&
        pillarenv === minionEnv(tgt_id, env.master)
      );
    case 'collection':
      return (
        env.kind === 'collection' &&
        zCollectionId.safeParse(tgt_id).success &&
        zUserSub.safeParse(env.userSub).success &&
        pillarenv === collectionEnv(tgt_id, env.userSub)
      );
    case 'task':
      return zTaskId.safeParse(tgt_id).success && pillarenv === taskEnv(tgt_id);
    case 'task_tpl': {
      const userSub = pillarenv.slice(taskTemplateEnv(tgt_id, '').length);
      return (
        zTemplateId.safeParse(tgt_id).success &&
        zUserSub.safeParse(userSub).success &&
        pillarenv === taskTemplateEnv(tgt_id, userSub)
      );
    }
  }
}

/** Infers the target type from a pillarenv's shape alone, because old IDs may contain anything. */
function inferTargetType(pillarenv: string): TgtType | undefined {
  if (/^collection:./u.test(pillarenv)) return 'collection';
  if (/^task:./u.test(pillarenv)) return 'task';
  if (/^task_tpl:./u.test(pillarenv)) return 'task_tpl';
  if (/^minion_id:.*;master:./u.test(pillarenv)) return 'minion';
  return parseEnv(pillarenv).kind === 'plain' ? 'root' : undefined;
}

function badRequestError(message: string, field: string): ColonnadeError {
  return new ColonnadeError('bad_request', message, { field });
}
