import { ownsMinion } from '@colonnade/contracts/team-ownership';
import { formatName } from '@colonnade/value/json';
import { callApi } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { PAGE_SIZE, useLoad } from '../../api/load.ts';
import { listTeamMinionPatterns, listTeams, seesOnlyTeamMinions } from '../../api/permissions.ts';
import { linkTo } from '../../lib/router.ts';
import { StateCell } from '../minions/state.tsx';
import { MAX_CARD_ROWS, OverviewListCard } from './card.tsx';

/** The most urgent state is last. */
const URGENT_STATES = ['behind', 'rejected', 'failed'];

/** The minions of the user's teams, starting with those that lack their current pillar. */
export function TeamMinionsCard() {
  const loaded = useLoad(readTeamMinions, []);
  return (
    <OverviewListCard
      title="Your minions"
      link={linkTo(['minions'])}
      loaded={loaded}
      empty="None of your team’s minions is registered yet."
    >
      {(minion) => (
        <li key={`${minion.master}/${minion.id}`}>
          <a href={linkTo(['minions', minion.master, minion.id])}>{formatName(minion.id)}</a>
          <StateCell {...minion} />
        </li>
      )}
    </OverviewListCard>
  );
}

async function readTeamMinions(signal: AbortSignal): Promise<Minion[]> {
  // Someone who also sees other teams' minions has to search for their own.
  const queries = seesOnlyTeamMinions()
    ? [{}]
    : listTeamMinionPatterns('estate:read')
        .slice(0, MAX_CARD_ROWS + 1)
        .map(toQuery);
  const pages = await Promise.all(
    queries.map((query) => callApi('GET /minions', { query: { ...query, limit: PAGE_SIZE }, signal })),
  );
  const minions = new Map(
    pages.flatMap(({ items }) => items).map((minion) => [`${minion.master}/${minion.id}`, minion]),
  );
  const getUrgency = ({ state = 'unknown' }: Minion) => URGENT_STATES.indexOf(state);
  return [...minions.values()]
    .filter(({ master, id }) => listTeams().some((team) => ownsMinion(team, master, id)))
    .sort((a, b) => getUrgency(b) - getUrgency(a));
}

function toQuery(pattern: string) {
  const [master = '', id = ''] = pattern.split('/');
  return { master: master.includes('*') ? undefined : master, search: id.split('*').find(Boolean) };
}
