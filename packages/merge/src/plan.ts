import { ColonnadeError, clipText, type InventoryFacts, isServiceMember } from '@colonnade/contracts';
import type {
  InventoryRecord,
  MasterRecord,
  MinionRecord,
  PillarRecord,
  TaskRecord,
} from '@colonnade/contracts/records';
import { findForbiddenEnv, type PillarenvPolicy } from './entitlement.ts';
import { type MergedRecords, mergeScopes } from './merge-scopes.ts';
import { assertMembershipsFit } from './rules/membership-limit.ts';
import { assertMembershipsDecided } from './rules/unknown-grains.ts';
import { AUTO_ENV, resolveScopes } from './scopes.ts';
import { type CollectionTree, withAncestors } from './tree.ts';

const MAX_QUOTED_CHARS = 200;

export type EstateLookup = {
  master(id: string): MasterRecord | undefined;
  minion(master: string, id: string): MinionRecord | undefined;
  inventory(master: string, id: string): InventoryRecord | undefined;
  task(id: string): TaskRecord | undefined;
  tree(): CollectionTree;
  /** The pillars of one pillarenv. */
  scope(pillarenv: string): readonly PillarRecord[];
  /**
   * True until the store is migrated. Its inventories don't name their absent grains yet, and nothing has checked that
   * the rank of `MASTER.secrets` keeps its minions' values.
   */
  isUnmigrated?(): boolean;
};

type PlanRequest = {
  master: string;
  minionId: string;
  pillarenv: string;
  /** The jti of the master's token, or undefined if a service is asking with its own permissions. */
  tokenId: string | undefined;
};

/** The outcome of evaluating a request against one snapshot of the estate. */
export type MergePlan =
  | {
      kind: 'merged';
      envs: readonly string[];
      scopes: readonly string[];
      merged: MergedRecords;
      /** The collections that Salt can target, whichever environments the request names. */
      collections: string[];
    }
  | { kind: 'unknown_minion'; onUnknownMinion: MasterRecord['onUnknownMinion'] };

/**
 * Validates a request and finds the records that make up the minion's pillar. Secrets stay encrypted.
 * @throws ColonnadeError `unknown_master`, `unauthorized` (the token is no longer valid), `forbidden`, `bad_request`,
 * `value_invalid` (a membership depends on an unknown grain, or exceeds the limit)
 */
export function planMerge(
  view: EstateLookup,
  request: PlanRequest,
  policy: PillarenvPolicy,
  nowMs: number = Date.now(),
): MergePlan {
  if (isServiceMember(request)) return planServiceMerge(view, request);
  const master = view.master(request.master);
  const minion = view.minion(request.master, request.minionId);
  const tree = view.tree();
  requireAuthorizedMaster(master, request.tokenId);
  if (minion === undefined) return { kind: 'unknown_minion', onUnknownMinion: master.onUnknownMinion };
  const allowedEnvs = policy === 'trust' ? undefined : master.envs;
  const isMigrated = !view.isUnmigrated?.();
  const { envs, scopes } = resolveScopes(request.pillarenv, minion, tree, allowedEnvs, isMigrated);
  const forbidden = findForbiddenEnv(envs, { master, minion, tree, task: view.task, nowMs }, policy);
  if (forbidden !== undefined) {
    const prefix = envs.length > 1 ? `${JSON.stringify(clipText(forbidden, MAX_QUOTED_CHARS))}: ` : '';
    throw new ColonnadeError('forbidden', `${prefix}the pillarenv is not meant for this minion`, {
      reason: 'foreign_pillarenv',
    });
  }
  const readFacts = () => view.inventory(minion.master, minion.id)?.facts as InventoryFacts | undefined;
  if (isMigrated) assertMembershipsDecided(minion, tree, readFacts);
  assertMembershipsFit(minion, tree, readFacts);
  const collections = withAncestors(minion.collections, tree);
  return { kind: 'merged', envs, scopes, merged: mergeScopes(scopes, view.scope), collections };
}

/** A service has no master, so a master's token never gets its pillar, and no policy lets it choose a pillarenv. */
function planServiceMerge(
  view: EstateLookup,
  { master, minionId, pillarenv, tokenId }: PlanRequest,
): MergePlan {
  if (tokenId !== undefined) requireAuthorizedMaster(undefined, tokenId);
  if (pillarenv !== AUTO_ENV)
    throw new ColonnadeError(
      'forbidden',
      'a service gets only its collections and its own pillars, so its pillarenv must be "auto"',
      {
        reason: 'foreign_pillarenv',
      },
    );
  const service = view.minion(master, minionId);
  if (service === undefined) return { kind: 'unknown_minion', onUnknownMinion: 'refuse' };
  const tree = view.tree();
  const { envs, scopes } = resolveScopes(pillarenv, service, tree);
  const collections = withAncestors(service.collections, tree);
  return { kind: 'merged', envs, scopes, merged: mergeScopes(scopes, view.scope), collections };
}

/** @throws ColonnadeError `unknown_master`, or `unauthorized` if the master no longer lists the token */
export function requireAuthorizedMaster(
  master: { tokenIds: readonly string[] } | undefined,
  tokenId: string | undefined,
): asserts master {
  if (master === undefined) throw new ColonnadeError('unknown_master', 'the master is not registered');
  if (tokenId !== undefined && !master.tokenIds.includes(tokenId))
    throw new ColonnadeError('unauthorized', 'the token was revoked', { reason: 'unlisted_token' });
}
