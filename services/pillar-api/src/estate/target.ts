import {
  ColonnadeError,
  collectionTarget,
  minionTarget,
  missing,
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
import { refuse } from './refuse.ts';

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
  asked: TargetRequest,
  user: string,
): Promise<ResolvedTarget> {
  if (asked.tgt_type !== 'root') refuseFields(asked, ['env']);
  switch (asked.tgt_type) {
    case 'root':
      return resolveRoot(asked);
    case 'minion':
      return resolveMinion(estate, asked);
    case 'collection':
      return resolveCollection(estate, asked);
    case 'task':
      return taskTarget(await requireTgtId(asked, 'task', (id) => estate.getTask(id)));
    case 'task_tpl':
      return taskTemplateTarget(await requireTgtId(asked, 'template', (id) => estate.getTemplate(id)), user);
  }
}

function resolveRoot(asked: TargetRequest): ResolvedTarget {
  refuseFields(asked, ['minion_id', 'master', 'collection_id']);
  if (asked.tgt_id !== undefined && asked.tgt_id !== ROOT_TGT_ID) {
    throw refuse('tgt_id', `for a root pillar, it must be "${ROOT_TGT_ID}" or left out`);
  }
  return { ...rootTarget, pillarenv: asked.env ?? rootTarget.pillarenv };
}

/**
 * Rejects an environment that no master lists, since its pillars would reach no minion.
 * @throws ColonnadeError `unprocessable`
 */
export async function requireListed(
  store: Pick<EstateStore, 'listMasters'>,
  env = rootTarget.pillarenv,
): Promise<void> {
  if (env === rootTarget.pillarenv || (await store.listMasters()).some(({ envs }) => envs.includes(env)))
    return;
  throw refuse('env', 'no master lists this environment; add it with: colonnade master set ID --env NAME');
}

async function resolveMinion(estate: Lookup, asked: TargetRequest): Promise<ResolvedTarget> {
  refuseFields(asked, ['collection_id']);
  const minionId = oneId(asked, 'minion_id', zMinionId);
  if (asked.master === undefined) throw refuse('master', 'is required for a minion pillar');
  if ((await estate.getMaster(asked.master)) === undefined) {
    throw new ColonnadeError('unknown_master', 'master: no such master', { field: 'master' });
  }
  if ((await estate.getMinion(asked.master, minionId)) === undefined) {
    const why = 'the master has no such minion; register it with PUT /masters/{master}/minions/{id}';
    throw new ColonnadeError('unknown_minion', `minion_id: ${why}`, { field: 'minion_id' });
  }
  return minionTarget(minionId, asked.master);
}

async function resolveCollection(estate: Lookup, asked: TargetRequest): Promise<ResolvedTarget> {
  refuseFields(asked, ['minion_id', 'master']);
  const id = oneId(asked, 'collection_id', zCollectionId);
  const collection = await estate.getCollection(id);
  if (collection === undefined) throw refuse('collection_id', 'no such collection', missing('collection'));
  return collectionTarget(id, collection.owner);
}

async function requireTgtId(
  asked: TargetRequest,
  what: string,
  find: (id: string) => Promise<object | undefined>,
): Promise<string> {
  refuseFields(asked, ['minion_id', 'master', 'collection_id']);
  const id = asked.tgt_id;
  if (id === undefined) throw refuse('tgt_id', `is required for a ${asked.tgt_type} pillar`);
  if ((await find(id)) === undefined) throw refuse('tgt_id', `no such ${what}`, missing(what));
  return id;
}

/** Reads an ID from its own field or from tgt_id. If both are given, they must match. */
function oneId(
  asked: TargetRequest,
  field: 'minion_id' | 'collection_id',
  schema: typeof zMinionId | typeof zCollectionId,
): string {
  const id = asked[field] ?? asked.tgt_id;
  if (id === undefined) throw refuse(field, `is required for a ${asked.tgt_type} pillar`);
  if (asked.tgt_id !== undefined && asked.tgt_id !== id) throw refuse('tgt_id', `does not match ${field}`);
  const checked = schema.safeParse(id);
  if (checked.success) return id;
  throw refuse(
    asked[field] === undefined ? 'tgt_id' : field,
    checked.error.issues[0]?.message ?? 'not valid',
  );
}

function refuseFields(asked: TargetRequest, fields: readonly (keyof TargetRequest)[]): void {
  const found = fields.find((field) => asked[field] !== undefined);
  if (found !== undefined) throw refuse(found, `is not allowed for a ${asked.tgt_type} pillar`);
}
