import { createPermissionFilter } from '../auth/rights.ts';
import { listReferrers } from '../effects/referrers.ts';
import { encodeCursor, parsePageOptions } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

export function referenceRoutes({ estate, references }: RouteDeps): readonly Route[] {
  return [
    implement('GET /references', async ({ principal, permission, query }) => {
      const isVisible = await createPermissionFilter(principal, permission);
      const { rows, next } = await listReferrers(
        estate.store,
        references,
        query.name,
        parsePageOptions(query),
        isVisible,
      );
      return { body: { items: rows, next_cursor: encodeCursor(next) } };
    }),
  ];
}
