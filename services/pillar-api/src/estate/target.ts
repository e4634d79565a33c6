import {
  ColonnadeError,
  collectionTarget,
  isServiceMember,
  minionTarget,
  missingRecordErrorOptions,
  NO_SERVICE_PILLAR_MESSAGE,
  type PillarCreate,
  type ResolvedTarget,
  ROOT_TGT_ID,
  rootTarget,
  taskTarget,
  taskTemplateTarget,
  zCollectionId,
  zMinionId,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { createFieldError } from './field-error.ts';

type TargetRequest = Pick<
  PillarCreate,
  'tgt_type' | 'tgt_id' | 'minion_id' | 'master' | 'collection_id' | 'env'
>;
type Lookup = Pick<EstateStore, 'getMaster' | 'getMinion' | 'getCollection' | 'getTask' | 'getTemplate'>;

/**
 * Derives tgt_id and pillarenv from the target in the estate, ignoring any pillarenv that the client sent. Rejects an
 * unknown target.
 * @param user the owner of template defaults
 * @throws ColonnadeError `unprocessable` | `unknown_master` | `unknown_minion`
 */
export async function resolveTarget(
  estate: Lookup,
  request: TargetRequest,
  user: string,
): Promise<ResolvedTarget> {
  if (request.tgt_type !== 'root') assertNoFields(request, ['env']);
  switch (request.tgt_type) {
    case 'root':
      return resolveRoot(request);
    case 'minion':
      return resolveMinion(estate, request);
    case 'collection':
      return resolveCollection(estate, request);
    case 'task':
      return taskTarget(await requireTgtId(request, 'task', (id) => estate.getTask(id)));
    case 'task_tpl':
      return taskTemplateTarget(
        await requireTgtId(request, 'template', (id) => estate.getTemplate(id)),
        user,
      );
  }
}

function resolveRoot(request: TargetRequest): ResolvedTarget {
  assertNoFields(request, ['minion_id', 'master', 'collection_id']);
  if (request.tgt_id !== undefined && request.tgt_id !== ROOT_TGT_ID) {
    throw createFieldError('tgt_id', `for a root pillar, it must be "${ROOT_TGT_ID}" or left out`);
  }
  return { ...rootTarget, pillarenv: request.env ?? rootTarget.pillarenv };
}

/**
 * Rejects an environment that no master lists, since its pillars would reach no minion.
 * @throws ColonnadeError `unprocessable`
 */
export async function requireListedEnv(
  store: Pick<EstateStore, 'listMasters'>,
  env = rootTarget.pillarenv,
): Promise<void> {
  if (env === rootTarget.pillarenv || (await store.listMasters()).some(({ envs }) => envs.includes(env)))
    return;
  throw createFieldError(
    'env',
    'no master lists this environment; add it with: colonnade master set ID --env NAME',
  );
}

async function resolveMinion(estate: Lookup, request: TargetRequest): Promise<ResolvedTarget> {
  assertNoFields(request, ['collection_id']);
  const minionId = parseTargetId(request, 'minion_id', zMinionId);
  if (request.master === undefined) throw createFieldError('master', 'is required for a minion pillar');
  const isService = isServiceMember(request);
  if (!isService && (await estate.getMaster(request.master)) === undefined) {
    throw new ColonnadeError('unknown_master', 'master: no such master', { field: 'master' });
  }
  if ((await estate.getMinion(request.master, minionId)) === undefined) {
    const reason = isService
      ? NO_SERVICE_PILLAR_MESSAGE
      : 'the master has no such minion; register it with PUT /masters/{master}/minions/{id}';
    throw new ColonnadeError('unknown_minion', `minion_id: ${reason}`, { field: 'minion_id' });
  }
  return minionTarget(minionId, request.master);
}

async function resolveCollection(estate: Lookup, request: TargetRequest): Promise<ResolvedTarget> {
  assertNoFields(request, ['minion_id', 'master']);
  const id = parseTargetId(request, 'collection_id', zCollectionId);
  const collection = await estate.getCollection(id);
  if (collection === undefined)
    throw createFieldError('collection_id', 'no such collection', missingRecordErrorOptions('collection'));
  return collectionTarget(id, collection.owner);
}

async function requireTgtId(
  request: TargetRequest,
  kind: string,
  find: (id: string) => Promise<object | undefined>,
): Promise<string> {
  assertNoFields(request, ['minion_id', 'master', 'collection_id']);
  const id = request.tgt_id;
  if (id === undefined) throw createFieldError('tgt_id', `is required for a ${request.tgt_type} pillar`);
  if ((await find(id)) === undefined)
    throw createFieldError('tgt_id', `no such ${kind}`, missingRecordErrorOptions(kind));
  return id;
}

/** Reads an ID from its own field or from tgt_id. If both are given, they must match. */
function parseTargetId(
  request: TargetRequest,
  field: 'minion_id' | 'collection_id',
  schema: typeof zMinionId | typeof zCollectionId,
): string {
  const id = request[field] ?? request.tgt_id;
  if (id === undefined) throw createFieldError(field, `is required for a ${request.tgt_type} pillar`);
  if (request.tgt_id !== undefined && request.tgt_id !== id)
    throw createFieldError('tgt_id', `does not match ${field}`);
  const result = schema.safeParse(id);
  if (result.success) return id;
  throw createFieldError(
    request[field] === undefined ? 'tgt_id' : field,
    result.error.issues[0]?.message ?? 'not valid',
  );
}

function assertNoFields(request: TargetRequest, fields: readonly (keyof TargetRequest)[]): void {
  const unexpected = fields.find((field) => request[field] !== undefined);
  if (unexpected !== undefined)
    throw createFieldError(unexpected, `is not allowed for a ${request.tgt_type} pillar`);
}
