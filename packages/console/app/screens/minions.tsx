import { call, seesEstate } from '../api/client.ts';
import { PAGE_ROWS, useLoad, usePages } from '../api/load.ts';
import { address, go, linkTo, setQuery } from '../lib/address.ts';
import { formatCount, formatNumber } from '../lib/format.ts';
import { Filter } from '../parts/controls.tsx';
import { List } from '../parts/list.tsx';
import { Await, Instead } from '../parts/states.tsx';

/** The minions of each master and collection, for a user who may know. */
export function useCounts() {
  return useLoad((signal) => (seesEstate() ? call('GET /counts', { signal }) : undefined), []).data;
}

export function Minions() {
  const counts = useCounts();
  const { master = '' } = address.value.query;
  return (
    <div class="page">
      <div class="title">
        <h1>Minions</h1>
        {counts && (
          <p class="facts">
            {formatNumber(counts.minions)} on {formatCount(counts.masters.length, 'master')}
          </p>
        )}
        <div class="tools">
          <Filter label="Filter by name" />
          <select
            aria-label="Master"
            value={master}
            onChange={({ currentTarget }) => setQuery({ master: currentTarget.value })}
          >
            <option value="">All masters</option>
            {counts?.masters.map(({ id }) => (
              <option key={id} value={id}>
                {id}
              </option>
            ))}
          </select>
        </div>
      </div>
      <div class="table wide">
        <div class="machine head">
          <span>Minion</span>
          <span>Collections</span>
          <span>Master</span>
        </div>
        <MinionList />
      </div>
    </div>
  );
}

/** The minions that fit the filter of the address: all, or the direct members of a collection. */
export function MinionList({ collection }: { collection?: string }) {
  const { q, master } = address.value.query;
  const search = q?.trim() || undefined;
  const loaded = usePages(
    (cursor, signal) =>
      call('GET /minions', {
        query: { search, master, collection, cursor, limit: cursor ? PAGE_ROWS : '100' },
        signal,
      }),
    [search, master, collection],
  );
  if (loaded.data?.length === 0 && loaded.more === undefined) {
    if (search || master) return <p class="none">No minion fits this filter.</p>;
    if (collection) return <p class="none">No minion is a direct member.</p>;
    return (
      <Instead title={seesEstate() ? 'No minions yet' : 'No minions that you may see'}>
        <p>Register a Salt master. Its minions appear when they first ask for their pillar.</p>
        <code>colonnade master --help</code>
      </Instead>
    );
  }
  return (
    <Await loaded={loaded} what="the minions">
      {(minions) => (
        <List
          key={search}
          isPrimary
          label="Minions"
          onPhone={collection ? 'oneLine' : 'twoLines'}
          rows={minions}
          more={loaded.more}
          onOpen={(one) => go(linkTo(['minions', one.master, one.id]))}
        >
          {(one) => (
            <div class="machine">
              <b>{one.id}</b>
              <span>{[...(one.rule_collections ?? []), ...one.collections].join(', ')}</span>
              <span>{one.master}</span>
            </div>
          )}
        </List>
      )}
    </Await>
  );
}
