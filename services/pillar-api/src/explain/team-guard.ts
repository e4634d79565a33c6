// Decides what an explanation may show to a team. A refusal says the same whether or not a foreign record exists.
import {
  ColonnadeError,
  collectionEnv,
  type ExplainResponse,
  isServiceMember,
  LOOKUP_DIGEST_KEY,
  minionEnv,
  minionTarget,
  type PreviewChange,
  parseEnv,
  rootTarget,
  type TargetPlace,
  TEAM_ENV_PREFIX,
  taskEnv,
  taskTarget,
} from '@colonnade/contracts';
import type { VersionMetadata } from '@colonnade/estate-store';
import { AUTO_ENV } from '@colonnade/merge';
import type { Principal } from '../auth/authenticate.ts';
import { createPastTargetLocator } from '../auth/past-targets.ts';
import { requirePermissionOn, withoutScopes } from '../auth/rights.ts';
import { locateTask } from '../auth/task-places.ts';
import type { Estate } from '../estate/estate.ts';
import { createMergeAccess, createUnreadableMergeError, isTeamViewer } from '../minions/merge-access.ts';

export type MergedScopes = Pick<ExplainResponse, 'pillarenv' | 'scopes'>;
type Subject = { master: string; minion_id: string; pillarenv?: string | undefined };

export type ExplainGuard = NonNullable<Awaited<ReturnType<typeof createExplainGuard>>>;

/**
 * @returns undefined for a caller who may read the whole estate
 * @throws ColonnadeError `forbidden` for another team's minion, or if the request names an unreadable environment
 */
export async function createExplainGuard(store: Estate['store'], principal: Principal, subject: Subject) {
  if (!isTeamViewer(principal.access)) return undefined;
  const { master, minion_id: minionId, pillarenv = AUTO_ENV } = subject;
  const minion = minionTarget(minionId, master);
  const teamOnly = withoutScopes(principal);
  await requireTeamMinion(principal, subject);
  const access = await createMergeAccess(store, principal.access);
  const pastTargets = createPastTargetLocator(store, teamOnly);

  const isLookupScope = (scope: string) => {
    const env = parseEnv(scope);
    return env.kind === 'collection' && access.lookupCollections.has(env.collectionId);
  };

  async function canReadScope(scope: string, tick?: number): Promise<boolean> {
    const place = findScopePlace(scope);
    if (place === undefined) return false;
    return (
      access.canRead(await locateTask(teamOnly, place)) ||
      (tick !== undefined && access.canRead(await pastTargets.locateAt(place, tick)))
    );
  }

  async function requireScopes(what: string, scopes: readonly string[], tick?: number): Promise<void> {
    const unreadable = new Set<string>();
    for (const scope of new Set(scopes))
      if (!(await canReadScope(scope, tick))) unreadable.add(formatScope(scope));
    if (unreadable.size > 0) throw createUnreadableMergeError(what, [...unreadable]);
  }

  const canReadVersion = async (version: VersionMetadata) =>
    access.canRead(await pastTargets.locateVersion(version));
  // A hidden pillar is stored as a secret. `maskExplanation` refuses the secrets that were visible.
  const isLookupVersion = ({ pillarenv: scope, isSecret }: VersionMetadata) =>
    isLookupScope(scope) && isSecret;
  const omitLookupScopes = (scopes: readonly string[]) => scopes.filter((scope) => !isLookupScope(scope));
  const merge = `the pillar of ${minionId}`;
  const requested = pillarenv.split(',').filter((env) => env !== AUTO_ENV);
  await requireScopes(merge, omitLookupScopes(requested));

  return {
    canReadVersion,
    isLookupScope,
    omitLookupScopes,
    /**
     * Names only the minion's own memberships, because their ancestors are part of another team's tree.
     * @throws ColonnadeError `forbidden`
     */
    async requireMerge({ pillarenv: envs, scopes }: MergedScopes, tick?: number) {
      if (tick !== undefined && !access.canRead(await pastTargets.locateAt(minion, tick)))
        throw createPastError(minionId);
      const what = tick === undefined ? merge : `at that time, ${merge}`;
      await requireScopes(what, omitLookupScopes(envs.split(',')), tick);
      for (const scope of omitLookupScopes(scopes))
        if (!(await canReadScope(scope, tick)))
          throw createUnreadableMergeError(what, ['a parent collection']);
    },
    /**
     * A past merge needs this too, because a scope's name may have belonged to another team at that time.
     * @throws ColonnadeError `forbidden`
     */
    async requireVersions(versions: readonly VersionMetadata[]) {
      for (const version of versions)
        if (!isLookupVersion(version) && !(await canReadVersion(version))) throw createPastError(minionId);
    },
    /** @throws ColonnadeError `forbidden` unless the team may read all of a minion's collections */
    requireMemberships({ id, collections }: { id: string; collections: readonly string[] }) {
      const unreadable = access.listUnreadable(collections);
      if (unreadable.length > 0) throw createUnreadableMergeError(`the pillar of ${id}`, unreadable);
    },
    /** @throws ColonnadeError `forbidden` unless the team may read everything that a preview names */
    requirePreview: (changes: readonly PreviewChange[], collections: readonly string[]) =>
      requireScopes('this preview', [
        ...changes.map(getChangedScope),
        ...collections.map((id) => collectionEnv(id)),
      ]),
  };
}

/** @throws ColonnadeError `forbidden` */
export async function requireTeamMinion(principal: Principal, subject: Subject): Promise<void> {
  const { master, minion_id: minionId } = subject;
  await requirePermissionOn(
    withoutScopes(principal),
    'estate:read',
    minionTarget(minionId, master),
    isServiceMember(subject)
      ? `${minionId} is not one of your team's services`
      : `${master}/${minionId} is not one of your team's minions`,
  );
}

/** A generation may date from when the minion had other scopes, and its failure quotes a hook's output. */
export function redactGeneration(explanation: ExplainResponse): ExplainResponse {
  const { generation, keys } = explanation;
  if (generation === undefined || 'error' in generation) return explanation;
  const names = new Set(keys.map(({ name }) => name));
  // Lookups never wait, and their digest would show when `MASTER.secrets` changes.
  const pillars = generation.waiting.filter((name) => name !== LOOKUP_DIGEST_KEY);
  const waiting = pillars.filter((name) => names.has(name));
  const reason = generation.reason && 'a recent generation failed for this minion';
  const withheld = waiting.length < pillars.length;
  return {
    ...explanation,
    generation: { id: generation.id, waiting, ...(withheld && { withheld }), ...(reason && { reason }) },
  };
}

/** Returns undefined for a scope that no team may read. */
function findScopePlace(scope: string): TargetPlace | undefined {
  const env = parseEnv(scope);
  switch (env.kind) {
    case 'plain':
      return { ...rootTarget, pillarenv: scope };
    case 'collection':
      return { tgtType: 'collection', tgtId: env.collectionId };
    case 'minion':
      return minionTarget(env.minionId, env.master);
    case 'task':
      return taskTarget(env.taskId);
    default:
      return undefined;
  }
}

function getChangedScope({
  tgt_type,
  tgt_id = '',
  master = '',
  minion_id,
  collection_id,
  env,
}: PreviewChange): string {
  switch (tgt_type) {
    case 'root':
      return env ?? rootTarget.pillarenv;
    case 'collection':
      return collectionEnv(collection_id ?? tgt_id);
    case 'minion':
      return minionEnv(minion_id ?? tgt_id, master);
    case 'task':
      return taskEnv(tgt_id);
    case 'task_tpl':
      return `task_tpl:${tgt_id}`;
  }
}

/** Writes a collection or an environment as in a team's `uses`. */
function formatScope(scope: string): string {
  const env = parseEnv(scope);
  if (env.kind === 'collection') return env.collectionId;
  return env.kind === 'plain' ? TEAM_ENV_PREFIX + scope : scope;
}

export function createPastError(minionId: string): ColonnadeError {
  return new ColonnadeError(
    'forbidden',
    `at that time, ${minionId} or one of its collections was not your team's. Choose a later time, or ask someone who can read the whole estate`,
    { reason: 'needs_right', details: { permission: 'estate:read', place: 'target' } },
  );
}
