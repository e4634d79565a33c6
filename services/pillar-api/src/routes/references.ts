import { createPermissionFilter } from '../auth/rights.ts';
import { listReferrers } from '../effects/referrers.ts';
import { encodeCursor, parsePageOptions } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './parts.ts';

export function referenceRoutes({ estate }: RouteDeps): readonly Route[] {
  return [
    implement('GET /references', async ({ principal, permission, query }) => {
      const isVisible = await createPermissionFilter(principal, permission);
      const { rows, next } = await listReferrers(
        estate.store,
        query.name,
        parsePageOptions(query),
        isVisible,
      );
      return { body: { items: rows, next_cursor: encodeCursor(next) } };
    }),
  ];
}
