import { ColonnadeError } from '@colonnade/contracts';
import type {
  InventoryRecord,
  MasterRecord,
  MinionRecord,
  PillarRecord,
  TaskRecord,
} from '@colonnade/estate-store';
import { findForbiddenEnv, type PillarenvPolicy } from './entitlement.ts';
import { resolveScopes } from './scopes.ts';
import type { CollectionTree } from './tree.ts';
import { type Merged, mergeScopes } from './winners.ts';

/** The estate at one moment. */
export type EstateView = {
  master(id: string): MasterRecord | undefined;
  minion(master: string, id: string): MinionRecord | undefined;
  inventory(master: string, id: string): InventoryRecord | undefined;
  task(id: string): TaskRecord | undefined;
  tree(): CollectionTree;
  /** The pillars of one pillarenv. */
  scope(pillarenv: string): readonly PillarRecord[];
};

type PlanRequest = {
  master: string;
  minionId: string;
  pillarenv: string;
  /** The jti of the master's token. Undefined if a service asks with rights of its own. */
  tokenId: string | undefined;
};

/** What one moment of the estate says about a request. */
export type Plan =
  | { kind: 'merged'; envs: readonly string[]; scopes: readonly string[]; merged: Merged }
  | { kind: 'unknown_minion'; onUnknownMinion: MasterRecord['onUnknownMinion'] };

/**
 * Checks a request and finds the records that make the minion's pillar. Secrets stay sealed.
 * @throws ColonnadeError `unknown_master`, `unauthorized` (token not valid any more), `forbidden`, `bad_request`
 */
export function planMerge(
  view: EstateView,
  request: PlanRequest,
  policy: PillarenvPolicy,
  nowMs: number = Date.now(),
): Plan {
  const master = view.master(request.master);
  const minion = view.minion(request.master, request.minionId);
  const tree = view.tree();
  if (master === undefined) throw new ColonnadeError('unknown_master', 'the master is not registered');
  if (request.tokenId !== undefined && !master.tokenIds.includes(request.tokenId)) {
    throw new ColonnadeError('unauthorized', 'the token was revoked');
  }
  if (minion === undefined) return { kind: 'unknown_minion', onUnknownMinion: master.onUnknownMinion };
  const listed = policy === 'trust' ? undefined : master.envs;
  const { envs, scopes } = resolveScopes(request.pillarenv, minion, tree, listed);
  if (findForbiddenEnv(envs, { master, minion, tree, task: view.task, nowMs }, policy) !== undefined) {
    throw new ColonnadeError('forbidden', 'the pillarenv is not meant for this minion', {
      reason: 'foreign_pillarenv',
    });
  }
  return { kind: 'merged', envs, scopes, merged: mergeScopes(scopes, view.scope) };
}
