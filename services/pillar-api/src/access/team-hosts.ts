// A team controls its hosts, so it can obtain whatever they can, even without a role that reveals it.
import {
  type BranchLookup,
  formatQuantity,
  formatShortList,
  may,
  ownsMinion,
  type Place,
  resolveTeamRoles,
  type Teams,
} from '@colonnade/contracts';

const MAX_NAMES = 10;

/** Returns a function that names a minion's team. Minions come in order of name, so it tries the previous team first. */
export function createMinionTeamLookup(teams: Teams): (master: string, id: string) => string | undefined {
  const entries = Object.entries(teams);
  let previous = entries[0];
  return (master, id) => {
    if (previous !== undefined && ownsMinion(previous[1], master, id)) return previous[0];
    const found = entries.find(([, team]) => ownsMinion(team, master, id));
    previous = found ?? previous;
    return found?.[0];
  };
}

/** @param hostCounts how many of each team's minions can request the secret */
export function describeOtherTeams(
  hostCounts: ReadonlyMap<string, number>,
  { teams, place, getBranch }: { teams: Teams; place: Place; getBranch: BranchLookup },
  showsNames: boolean,
): string[] {
  const others = [...hostCounts].filter(([team]) => {
    const grants = resolveTeamRoles(teams, [{ role: 'editor', team }]);
    return !may({ estateWide: new Set(), scoped: [], teams: grants }, 'pillar:write', place, getBranch);
  });
  if (others.length === 0) return [];
  const total = others.reduce((sum, [, count]) => sum + count, 0);
  const names = formatShortList(others.map(([team]) => team).sort(), MAX_NAMES);
  const reason = `${formatQuantity(total, 'minion')} that can request it`;
  return [
    others.length === 1
      ? `${showsNames ? `the team ${names}` : 'another team'} can obtain it too, because it controls ${reason}`
      : `${showsNames ? `the teams ${names}` : 'other teams'} can obtain it too, because they control ${reason}`,
  ];
}
