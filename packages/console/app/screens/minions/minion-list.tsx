import { formatName } from '@colonnade/value/json';
import { callApi, hasPermission } from '../../api/client.ts';
import type { Minion } from '../../api/fleet.ts';
import { PAGE_SIZE, usePages } from '../../api/load.ts';
import { seesOnlyTeamMinions } from '../../api/permissions.ts';
import { VirtualList } from '../../components/list.tsx';
import { Await, EmptyState } from '../../components/states.tsx';
import { linkTo, navigate, route } from '../../lib/router.ts';
import { HOST_STATE_FILTERS, StateCell } from './state.tsx';

/** Lists all minions, or the direct members of a collection, that match the filter in the URL. */
export function MinionList({ collection }: { collection?: string }) {
  const { q, master, state, host = '' } = route.value.query;
  const search = q?.trim() || undefined;
  const loaded = usePages(
    (cursor, signal) =>
      callApi('GET /minions', {
        query: {
          search,
          master,
          collection,
          state,
          ...HOST_STATE_FILTERS[host]?.query,
          cursor,
          limit: cursor ? PAGE_SIZE : '100',
        },
        signal,
      }),
    [search, master, collection, state, host],
  );
  if (loaded.data?.length === 0 && loaded.loadMore === undefined) {
    if (search || master || state || host) return <p class="none">No minions match this filter.</p>;
    if (collection)
      return (
        <p class="none">
          {seesOnlyTeamMinions()
            ? 'None of your team’s minions is a direct member.'
            : 'This collection has no direct members.'}
        </p>
      );
    return <NoMinions />;
  }
  return (
    <Await loaded={loaded} subject="the minions">
      {(minions) => (
        <VirtualList
          key={search}
          isPrimary
          label="Minions"
          phoneRowHeight={collection ? 'oneLine' : 'twoLines'}
          rows={minions}
          loadMore={loaded.loadMore}
          onOpen={(minion) => navigate(linkTo(['minions', minion.master, minion.id]))}
        >
          {(minion) => <MinionLine minion={minion} collection={collection} />}
        </VirtualList>
      )}
    </Await>
  );
}

function MinionLine({ minion, collection }: { minion: Minion; collection?: string }) {
  const { id, master, collections, rule_collections: byRule = [] } = minion;
  return (
    <div class={collection ? 'machine' : 'machine stated'}>
      <b>{formatName(id)}</b>
      <span>{[...byRule, ...collections].map(formatName).join(', ')}</span>
      <span>
        {collection && byRule.includes(collection) && <small class="kind">by rule</small>} {master}
      </span>
      {!collection && <StateCell {...minion} />}
    </div>
  );
}

function NoMinions() {
  return (
    <EmptyState title="No minions yet">
      {hasPermission('master:write') ? (
        <>
          <p>Register a Salt master. Its minions appear when they first ask for their pillar.</p>
          <code>colonnade master create NAME --save DIR</code>
        </>
      ) : (
        <p>The minions of a registered Salt master appear when they first ask for their pillar.</p>
      )}
    </EmptyState>
  );
}
