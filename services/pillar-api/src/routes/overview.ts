import { type AuditEntry, ColonnadeError, LIMITS, zTime } from '@colonnade/contracts';
import { searchAuditWithNote } from '../audit/explained-search.ts';
import { createPermissionFilter, withoutScopes } from '../auth/rights.ts';
import { listReferrers } from '../effects/referrers.ts';
import { listCurrentScopes } from '../explain/explain.ts';
import { createExplainGuard } from '../explain/team-guard.ts';
import { createUsedLookupFilter } from '../explain/used-lookup-filter.ts';
import { forgetService } from '../health/optional-services.ts';
import { buildHealthReport } from '../health/report.ts';
import { listRecentChanges } from '../history/recent-changes.ts';
import { encodeCursor, parseFilteredPageOptions, parsePageOptions } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import { createMinionCounter, measurePillarImpact } from '../minions/counts.ts';
import { createMergeAccess, isTeamViewer } from '../minions/merge-access.ts';
import type { RouteDeps } from './deps.ts';
import { createPillarHandlers } from './pillars.ts';
import { toVersionView } from './versions.ts';

/**
 * Routes that summarize the estate and the installation: the audit log, health, counts and a minion's recent changes.
 */
export function overviewRoutes({
  estate,
  bus,
  examine,
  installation,
  references,
}: RouteDeps): readonly Route[] {
  const countMinions = createMinionCounter(estate);
  return [
    implement(
      'GET /audit',
      async ({ query: { limit: rawLimit, cursor, notes, routine, ...filter }, call }) => {
        checkTimeRange(filter);
        const { after, limit } = parsePageOptions({ limit: rawLimit, cursor });
        const request = {
          ...filter,
          limit,
          ...(after === undefined ? {} : { after }),
          ...(routine === 'omit' && { omit_routine: true }),
        };
        const { next, oldest, items, ...page } = await searchAuditWithNote(bus, request, call);
        const reached = new Date(oldest ?? Number.NaN);
        const progress = notes === 'show' &&
          next !== undefined &&
          zTime.safeParse(reached.toJSON()).success && { searched_back_to: reached.toJSON() };
        const entries = items.map((item) => toAuditEntry(item, notes === 'show'));
        return { body: { items: entries, ...page, ...progress, next_cursor: encodeCursor(next) } };
      },
    ),
    implement('GET /health', async ({ principal, call }) => {
      const report = buildHealthReport(await examine(call), principal);
      const id = installation.getStoreMark()?.installation;
      return { body: { ...report, ...(id && { installation_id: id }) } };
    }),
    implement('DELETE /health/services/:name', async ({ params, call }) => {
      await forgetService(estate.store, params.name, (await examine(call)).survey?.services);
      return {};
    }),
    implement('GET /counts', async () => ({ body: await countMinions() })),
    implement('GET /pillars/:pid/impact', async (input) => {
      const principal = withoutScopes(input.principal);
      const pillar = await createPillarHandlers(estate).find({ ...input, principal });
      const page = { after: undefined, limit: LIMITS.pageRows };
      const isVisible = await createPermissionFilter(principal, input.permission);
      const { rows } = await listReferrers(estate.store, references, pillar.name, page, isVisible);
      const access = isTeamViewer(principal.access)
        ? await createMergeAccess(estate.store, principal.access)
        : undefined;
      const impact = await measurePillarImpact(estate.store, pillar, access);
      return { body: rows.length === 0 ? impact : { ...impact, used_by: rows } };
    }),
    implement('GET /masters/:master/minions/:id/changes', async (input) => {
      const {
        principal,
        params: { master, id },
        query,
        call,
      } = input;
      checkTimeRange(query);
      const { store } = estate;
      const request = { master, minion_id: id, pillarenv: 'auto' };
      const guard = await createExplainGuard(store, principal, request);
      const allScopes = await listCurrentScopes({ store, bus, call, guard }, request);
      const scopes = guard?.omitLookupScopes(allScopes) ?? allScopes;
      const sinceMs = query.since === undefined ? 0 : Date.parse(query.since);
      const untilMs = query.until === undefined ? Number.POSITIVE_INFINITY : Date.parse(query.until);
      const { rows, next } = await listRecentChanges(
        store,
        scopes,
        { sinceMs, untilMs },
        parseFilteredPageOptions(query, principal.access),
        guard?.canReadVersion,
        query.lookups === 'used' ? createUsedLookupFilter(store, { master, id }, scopes) : undefined,
      );
      const items = rows.map(({ version, previous }) => ({
        pid: version.pid,
        ...toVersionView(version),
        ...(previous === undefined ? {} : { previous: toVersionView(previous) }),
      }));
      return { body: { items, next_cursor: encodeCursor(next) } };
    }),
  ];
}

function toAuditEntry(
  {
    revealed: _revealed,
    pillarenv: _pillarenv,
    merge: _merge,
    token_id: _tokenId,
    ...entry
  }: Awaited<ReturnType<typeof searchAuditWithNote>>['items'][number],
  showsNotes: boolean,
): AuditEntry {
  const { notes: _notes, outcome: _outcome, facts: _facts, cluster: _cluster, ...briefEntry } = entry;
  return showsNotes ? entry : briefEntry;
}

/** @throws ColonnadeError `unprocessable`, because an empty list would suggest that nothing happened */
function checkTimeRange({
  since = '',
  until = '',
}: Partial<Record<'since' | 'until', string | undefined>>): void {
  if (Date.parse(since) > Date.parse(until))
    throw new ColonnadeError('unprocessable', 'since: must not be later than until', { field: 'since' });
}
