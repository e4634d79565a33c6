import { type Route, route } from '@colonnade/bus';
import { estateTotals } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';

/** The bus endpoint that counts the estate for the log of a generation. */
export function totalsRoute(store: Pick<EstateStore, 'countMinions' | 'countPillarsNamed'>): Route {
  return route(estateTotals, async () => ({
    nodes: await store.countMinions(),
    rules: await store.countPillarsNamed('rule/'),
    directives: await store.countPillarsNamed('directive/'),
    techniques: await store.countPillarsNamed('technique/'),
  }));
}
