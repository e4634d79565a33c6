// The one decision about permissions, for routes, subscriptions, `pillar access` and the console.
import {
  getRolePermissions,
  isInScope,
  type Permission,
  type ScopeTarget,
  TEAM_ROLE_PERMISSIONS,
} from '../http/roles.ts';
import type { ScopedRole, TeamRole } from '../http/tokens.ts';
import { parseEnv, rootTarget } from '../pillars/pillarenv.ts';
import type { TaskTargets } from '../pillars/records.ts';
import { findTeam, namesMaster, ownsMinion, ownsService, TEAM_ENV_PREFIX } from './team-ownership.ts';
import type { Team, Teams } from './teams.ts';

/** A team role, with what its team owns at the moment. */
export type TeamGrant = TeamRole & Team;

export type Rights = {
  /** The permissions that apply to the whole estate. */
  estateWide: ReadonlySet<Permission>;
  scoped: readonly ScopedRole[];
  teams: readonly TeamGrant[];
};

/** A pillar or a record that holds pillars. A team role needs the optional fields, and is refused without them. */
export type TargetPlace = ScopeTarget & {
  /** Names the environment of a root pillar, and the master of a minion. See `minionTarget`. */
  pillarenv?: string;
  /** For a collection from the past, replaces its position in today's tree. */
  branch?: readonly string[];
  /** Replaces `branch` for teams, which judge a reused ID differently from scopes. */
  teamBranch?: readonly string[];
  /** For a minion from the past: it has been deleted since, or that can't be ruled out. */
  isFormer?: boolean;
  /** For a collection, the minion that would join or leave it. A team's `uses` serve only its own minions. */
  member?: { master: string; id: string };
  /** The targets of a task. */
  targets?: TaskTargets | undefined;
};
export type Place = TargetPlace | { service: string } | { masterId: string };

/** Returns the IDs of a collection and its ancestors, or only the given ID if there is no such collection. */
export type BranchLookup = (collectionId: string) => readonly string[];

/** Access is denied by default. On a collection, `minion:write` means that a minion may join or leave it. */
export function may(rights: Rights, permission: Permission, place: Place, getBranch: BranchLookup): boolean {
  if (rights.estateWide.has(permission)) return true;
  const grants = listTeamGrantsWith(rights, permission);
  if ('service' in place) return grants.some((grant) => ownsService(grant, place.service));
  if ('masterId' in place)
    return permission === 'estate:read' && grants.some((grant) => namesMaster(grant, place.masterId));
  const branch = place.tgtType === 'collection' ? (place.branch ?? getBranch(place.tgtId)) : [];
  return (
    listScopedRolesWith(rights, permission).some((role) => isInScope(role, permission, place, branch)) ||
    grants.some((grant) =>
      isInTeam(grant, permission, { ...place, branch: place.teamBranch ?? branch }, getBranch),
    )
  );
}

export function listScopedRolesWith({ scoped }: Rights, permission: Permission): readonly ScopedRole[] {
  return scoped.filter(({ role }) => getRolePermissions([role]).has(permission));
}

export function listTeamGrantsWith({ teams }: Rights, permission: Permission): readonly TeamGrant[] {
  return teams.filter(({ role }) => TEAM_ROLE_PERMISSIONS[role].includes(permission));
}

/** A role whose team is no longer declared grants nothing. */
export function resolveTeamRoles(teams: Teams, teamRoles: readonly TeamRole[] = []): TeamGrant[] {
  return teamRoles.flatMap((teamRole) => {
    const team = findTeam(teams, teamRole.team);
    return team === undefined ? [] : [{ ...team, ...teamRole }];
  });
}

export function createBranchLookup(parents: ReadonlyMap<string, string | undefined>): BranchLookup {
  return (id) => {
    const branch: string[] = [];
    for (let currentId: string | undefined = id; currentId !== undefined && branch.length <= parents.size;) {
      branch.push(currentId);
      currentId = parents.get(currentId);
    }
    return branch;
  };
}

function isInTeam(
  team: Team,
  permission: Permission,
  { tgtType, tgtId, name, pillarenv = '', branch = [], targets, isFormer = false, member }: TargetPlace,
  getBranch: BranchLookup,
): boolean {
  const isRead = permission === 'estate:read';
  const ownsBranch = (ids: readonly string[]) => ids.some((id) => team.collections.includes(id));
  switch (tgtType) {
    case 'root':
      return (
        isRead && (pillarenv === rootTarget.pillarenv || team.uses.includes(TEAM_ENV_PREFIX + pillarenv))
      );
    case 'collection': {
      if (ownsBranch(branch)) return true;
      // A branch from the past leaves out an ID that now means another collection.
      if (branch[0] !== tgtId) return false;
      if (permission === 'minion:write')
        return (
          team.uses.includes(tgtId) && (member === undefined || ownsMinion(team, member.master, member.id))
        );
      return isRead && [...team.collections, ...team.uses].some((id) => getBranch(id).includes(tgtId));
    }
    case 'minion': {
      const env = parseEnv(pillarenv);
      return (
        !isFormer && env.kind === 'minion' && env.minionId === tgtId && ownsMinion(team, env.master, tgtId)
      );
    }
    case 'task':
      return (
        targets !== undefined &&
        targets.minions.length + targets.collections.length > 0 &&
        targets.minions.every(({ master, id }) => ownsMinion(team, master, id)) &&
        targets.collections.every((id) => ownsBranch(getBranch(id)))
      );
    case 'task_tpl':
      // Everyone needs the templates to run tasks, but a template's pillars are one user's defaults.
      return isRead && name === undefined;
  }
}
