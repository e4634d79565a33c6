import { type BusRoute, createBusRoute } from '@colonnade/bus';
import { estateTotals } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';

/** The bus endpoint that reports estate totals for a generation's log. */
export function createTotalsBusRoute(
  store: Pick<EstateStore, 'countMinions' | 'countPillarsWithPrefix'>,
): BusRoute {
  return createBusRoute(estateTotals, async () => ({
    nodes: await store.countMinions(),
    rules: await store.countPillarsWithPrefix('rule/'),
    directives: await store.countPillarsWithPrefix('directive/'),
    techniques: await store.countPillarsWithPrefix('technique/'),
  }));
}
