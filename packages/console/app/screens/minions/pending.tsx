import { formatName } from '@colonnade/value/json';
import { useMemo, useState } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import type { Inventory } from '../../api/fleet.ts';
import { PAGE_SIZE, usePages } from '../../api/load.ts';
import { ViewFilterChip } from '../../components/controls.tsx';
import { VirtualList } from '../../components/list.tsx';
import { Await, EmptyState } from '../../components/states.tsx';
import { formatAgo, formatNumber } from '../../lib/format.ts';
import { route } from '../../lib/router.ts';
import { PendingMinionDialog } from './pending-dialog.tsx';

type PendingMinions = ReturnType<typeof usePendingMinions>;

/** Loads the minions that have sent an inventory but have not been accepted. */
export function usePendingMinions() {
  const { master } = route.value.query;
  return usePages(
    (cursor, signal) =>
      callApi('GET /inventories', { query: { state: 'pending', master, cursor, limit: PAGE_SIZE }, signal }),
    [master],
  );
}

export function PendingMinionsFilterChip({ pending: { data, loadMore } }: { pending: PendingMinions }) {
  if (data && loadMore)
    return <ViewFilterChip id="pending" label={`Pending ${formatNumber(data.length)}+`} />;
  return <ViewFilterChip id="pending" label="Pending" count={data?.length} />;
}

export function PendingList({ pending }: { pending: PendingMinions }) {
  const { q = '', master } = route.value.query;
  const [chosen, setChosen] = useState<Inventory>();
  const rows = useMemo(
    () => pending.data?.filter(({ minion_id }) => minion_id.toLowerCase().includes(q.trim().toLowerCase())),
    [pending.data, q],
  );
  // After a conflict, the list has the newer inventory.
  const currentInventory =
    chosen && (pending.data?.find((inventory) => isSameMinion(inventory, chosen)) ?? chosen);
  return (
    <>
      {rows?.length === 0 && pending.loadMore === undefined ? (
        <NonePending isFiltered={Boolean(q || master)} />
      ) : (
        <Await loaded={{ ...pending, data: rows }} subject="the pending minions">
          {(inventories) => (
            <VirtualList
              isPrimary
              label="Pending minions"
              rows={inventories}
              loadMore={pending.loadMore}
              onOpen={setChosen}
            >
              {(inventory) => <PendingLine {...inventory} />}
            </VirtualList>
          )}
        </Await>
      )}
      {currentInventory && (
        <PendingMinionDialog inventory={currentInventory} onClose={() => setChosen(undefined)} />
      )}
    </>
  );
}

function isSameMinion(a: Inventory, b: Inventory): boolean {
  return a.master === b.master && a.minion_id === b.minion_id;
}

function PendingLine({ minion_id, master, facts: { os, ips }, received_at }: Inventory) {
  const system = [os?.name, os?.version].filter(Boolean).join(' ');
  return (
    <div class="machine">
      <b>{formatName(minion_id)}</b>
      <span>{[formatName(system), ips?.[0], formatAgo(received_at)].filter(Boolean).join(', ')}</span>
      <span>{master}</span>
    </div>
  );
}

function NonePending({ isFiltered }: { isFiltered: boolean }) {
  if (isFiltered) return <p class="none">No pending minions match this filter.</p>;
  return (
    <EmptyState title="No pending minions">
      <p>A minion waits here if it sends an inventory before it is registered.</p>
    </EmptyState>
  );
}
