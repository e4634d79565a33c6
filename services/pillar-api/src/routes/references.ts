import { selectOn } from '../auth/rights.ts';
import { listReferrers } from '../effects/referrers.ts';
import { pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import type { Parts } from './parts.ts';

export function referenceRoutes({ estate }: Parts): readonly Route[] {
  return [
    implement('GET /references', async ({ principal, permission, query }) => {
      const isVisible = await selectOn(principal, permission);
      const { rows, next } = await listReferrers(estate.store, query.name, pageOptions(query), isVisible);
      return { body: { items: rows, next_cursor: writeCursor(next) } };
    }),
  ];
}
