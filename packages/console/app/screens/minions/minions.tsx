import { useState } from 'preact/hooks';
import { call, seesEstate } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { mayOnMinions } from '../../api/rights.ts';
import { address, linkTo, setQuery } from '../../lib/address.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { Button, Chip, Filter } from '../../parts/controls.tsx';
import { NotCovered } from '../../parts/states.tsx';
import { MinionList } from './minion-list.tsx';
import { PendingChip, PendingList, usePending } from './pending.tsx';
import { Register } from './register.tsx';
import { StateChoice } from './state.tsx';

/** Loads the number of minions in each master and collection, if the user may see them. */
export function useCounts() {
  return useLoad((signal) => (seesEstate() ? call('GET /counts', { signal }) : undefined), []).data;
}

export function Minions() {
  if (mayOnMinions('estate:read')) return <AllMinions />;
  return (
    <div class="page">
      <div class="title">
        <h1>Minions</h1>
      </div>
      <NotCovered what="minions">
        <a href={linkTo(['collections'])}>Go to your collections</a>
      </NotCovered>
    </div>
  );
}

function AllMinions() {
  const counts = useCounts();
  const masters = counts?.masters.map(({ id }) => id);
  const pending = usePending();
  const [isRegistering, setRegistering] = useState(false);
  const { master = '', show } = address.value.query;
  const hasMaster = !seesEstate() || Boolean(masters?.length);
  return (
    <div class="page">
      <div class="title">
        <h1>Minions</h1>
        {counts && (
          <p class="facts">
            {formatNumber(counts.minions)} on {formatCount(counts.masters.length, 'master')}
          </p>
        )}
        <div class="tools spaced">
          <Filter label="Filter by name" />
          <Chip label="Registered" />
          <PendingChip pending={pending} />
          {seesEstate() && (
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
          {show !== 'pending' && <StateChoice />}
          {hasMaster && mayOnMinions('minion:write') && (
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
      {isRegistering && <Register masters={masters} onClose={() => setRegistering(false)} />}
    </div>
  );
}
