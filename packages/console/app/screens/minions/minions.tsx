import { formatShortList } from '@colonnade/contracts/short-list';
import { useState } from 'preact/hooks';
import { callApi, canReadEstate } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import {
  canCall,
  hasMinionPermission,
  listTeamMinionPatterns,
  seesOnlyTeamMinions,
} from '../../api/permissions.ts';
import { Button, FilterInput, ViewFilterChip } from '../../components/controls.tsx';
import { AccessDenied } from '../../components/states.tsx';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { linkTo, route, setQuery } from '../../lib/router.ts';
import { MinionList } from './minion-list.tsx';
import { PendingList, PendingMinionsFilterChip, usePendingMinions } from './pending.tsx';
import { RegisterMinion } from './register.tsx';
import { StateFilters } from './state.tsx';

const MAX_PATTERNS_SHOWN = 5;

/** Loads the number of minions in each master and collection, if the user may see them. */
export function useMinionCounts() {
  return useLoad((signal) => (canCall('GET /counts') ? callApi('GET /counts', { signal }) : undefined), [])
    .data;
}

export function Minions() {
  if (hasMinionPermission('estate:read')) return <AllMinions />;
  return (
    <div class="page">
      <div class="title">
        <h1>Minions</h1>
      </div>
      <AccessDenied subject="minions">
        <a href={linkTo(['collections'])}>Go to your collections</a>
      </AccessDenied>
    </div>
  );
}

function AllMinions() {
  const counts = useMinionCounts();
  const masters = counts?.masters.map(({ id }) => id);
  const pending = usePendingMinions();
  const [isRegistering, setRegistering] = useState(false);
  const { master = '', show } = route.value.query;
  const hasMaster = !canReadEstate() || Boolean(masters?.length);
  return (
    <div class="page">
      <div class="title">
        <h1>Minions</h1>
        {seesOnlyTeamMinions() && (
          <p class="facts">
            Your team owns {formatShortList(listTeamMinionPatterns('estate:read'), MAX_PATTERNS_SHOWN)}
          </p>
        )}
        {counts && (
          <p class="facts">
            {formatNumber(counts.minions)} on {formatCount(counts.masters.length, 'master')}
          </p>
        )}
        <div class="tools spaced">
          <FilterInput label="Filter by name" />
          <ViewFilterChip label="Registered" />
          <PendingMinionsFilterChip pending={pending} />
          {canReadEstate() && (
            <select
              aria-label="Master"
              value={master}
              onChange={({ currentTarget }) => setQuery({ master: currentTarget.value })}
            >
              <option value="">All masters</option>
              {masters?.map((id) => (
                <option key={id} value={id}>
                  {id}
                </option>
              ))}
            </select>
          )}
          {show !== 'pending' && <StateFilters />}
          {hasMaster && hasMinionPermission('minion:write') && (
            <Button onClick={() => setRegistering(true)}>Register a minion…</Button>
          )}
        </div>
      </div>
      <div class="table wide">
        <div class={show === 'pending' ? 'machine head' : 'machine stated head'}>
          <span>Minion</span>
          <span>{show === 'pending' ? 'Inventory' : 'Collections'}</span>
          <span>Master</span>
          {show !== 'pending' && <span>State</span>}
        </div>
        {show === 'pending' ? <PendingList pending={pending} /> : <MinionList />}
      </div>
      {isRegistering && <RegisterMinion masters={masters} onClose={() => setRegistering(false)} />}
    </div>
  );
}
