import {
  type BranchLookup,
  createBranchLookup,
  formatShortList,
  namesMaster,
  ownsService,
  type Subscription,
  TEAM_ENV_PREFIX,
  type Team,
  type Teams,
} from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';
import type { SubscriptionEvidence } from '../evidence.ts';

const MAX_EXAMPLES = 5;

export const teamsCheck: HealthCheck = {
  name: 'teams',
  skipWithout: ['store'],
  warnsWhen:
    "a team names a collection that is missing or inside another team's, one of its `minions` patterns matches no master, or one of its services has a subscription that isn't limited to the team",
  async run({ teams = {}, store, listSubscriptions }) {
    if (Object.keys(teams).length === 0) return [];
    const parents = new Map((await store.listCollections()).map(({ id, parentId }) => [id, parentId]));
    const masters = (await store.listMasters()).map(({ id }) => id);
    return checkTeams(teams, parents, masters, await listSubscriptions());
  },
};

/** @param parents the parent of each collection */
export function checkTeams(
  teams: Teams,
  parents: ReadonlyMap<string, string | undefined>,
  masters: readonly string[],
  subscriptions: readonly SubscriptionEvidence[],
): { about: string; warning: string }[] {
  const getBranch = createBranchLookup(parents);
  const owners = new Map(
    Object.entries(teams).flatMap(([name, { collections }]) => collections.map((id) => [id, name] as const)),
  );
  return Object.entries(teams).flatMap(([name, team]) => {
    const missing = [...team.collections, ...team.uses].filter(
      (id) => !id.startsWith(TEAM_ENV_PREFIX) && !parents.has(id),
    );
    const unmatched = team.minions.filter(
      (pattern) => !masters.some((master) => namesMaster({ minions: [pattern] }, master)),
    );
    const nestings = team.collections.flatMap((id) => {
      const outer = getBranch(id).find((ancestor) => (owners.get(ancestor) ?? name) !== name);
      return outer === undefined
        ? []
        : `The collection ${id} of the team ${name} is inside ${outer}, so the team ${owners.get(outer)} owns it too and can reveal its secrets. Give it another parent, or correct sign_in.teams.`;
    });
    const wide = subscriptions.filter(
      ({ service, wants, team: limit }) =>
        ownsService(team, service) && limit !== name && !selectsOnlyOwnEvents(team, wants, getBranch),
    );
    const warnings = [
      ...(missing.length > 0 ? [describeMissing(name, missing)] : []),
      ...(unmatched.length > 0 ? [describeUnmatched(name, unmatched)] : []),
      ...nestings,
      ...wide.map(
        ({ service }) =>
          `The subscription of ${service} can receive more than its team, ${name}, may read, and the team's editors can see those events. Unless you intend that, have one of them set the subscription again.`,
      ),
    ];
    return warnings.map((warning) => ({ about: name, warning }));
  });
}

function describeMissing(team: string, ids: readonly string[]): string {
  const list = formatShortList(ids, MAX_EXAMPLES);
  return ids.length === 1
    ? `The team ${team} names the collection ${list}, which does not exist. Create it, or correct sign_in.teams.`
    : `The team ${team} names the collections ${list}, which do not exist. Create them, or correct sign_in.teams.`;
}

function describeUnmatched(team: string, patterns: readonly string[]): string {
  const list = formatShortList(patterns, MAX_EXAMPLES);
  return patterns.length === 1
    ? `The team ${team} has the pattern ${list}, which matches no master. Create the master, or correct sign_in.teams.`
    : `The team ${team} has the patterns ${list}, which match no master. Create the masters, or correct sign_in.teams.`;
}

/** A scope doesn't filter the events of services. */
function selectsOnlyOwnEvents(team: Team, { events, scope }: Subscription, getBranch: BranchLookup): boolean {
  const isOwned = (id: string) => getBranch(id).some((ancestor) => team.collections.includes(ancestor));
  return events.every((pattern) => {
    const [, service] = pattern.split(':').reverse();
    if (service === undefined) return scope?.collections?.every(isOwned) === true;
    return service !== '*' && ownsService(team, service);
  });
}
