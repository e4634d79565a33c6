import { Readable } from 'node:stream';
import type { ImportReport } from '@colonnade/contracts';
import { BULK_MEDIA_TYPES, ColonnadeError } from '@colonnade/contracts';
import { requirePermission } from '../auth/rights.ts';
import { exportEstate } from '../bulk/export.ts';
import { importEstate } from '../bulk/import.ts';
import { recordAuditSummary } from '../estate/audit-annotations.ts';
import type { Route } from '../http/route.ts';
import { implementStreamed } from '../http/streamed-route.ts';
import { buildBulkDeps, type RouteDeps } from './deps.ts';

/**
 * The limit on concurrent imports per process. Each keeps its record names in memory and commits in one transaction.
 */
const MAX_CONCURRENT_IMPORTS = 1;
/** How long an export may hold its read transaction, during which SQLite's WAL keeps growing. */
const EXPORT_TIMEOUT_MS = 10 * 60_000;

/** Import and export. An import is all or nothing, and an export is a consistent snapshot of the whole estate. */
export function bulkRoutes(deps: RouteDeps): readonly Route[] {
  const { estate, schemas } = deps;
  let runningImports = 0;
  // An export may contain a schema that would be refused if it were new, so check only that the schema runs.
  const checkStoredSchema: typeof schemas.check = async (caller, schema) =>
    void (await schemas.findViolations(caller, schema, null));
  return [
    implementStreamed('POST /import', async ({ principal, actor, query, body, call }) => {
      if (body === undefined) throw new ColonnadeError('bad_request', 'the request needs a body');
      const format = body.mediaType === BULK_MEDIA_TYPES.yaml ? 'yaml' : 'json';
      if (query.format !== undefined && query.format !== format) {
        const reason = 'format: does not match the Content-Type';
        throw new ColonnadeError('unprocessable', reason, { field: 'format' });
      }
      if (query.effects === 'true' && query.dry_run !== 'true')
        throw new ColonnadeError('unprocessable', 'effects: needs dry_run=true', { field: 'effects' });
      if (runningImports >= MAX_CONCURRENT_IMPORTS)
        throw new ColonnadeError('overloaded', 'another import is under way; try again when it has finished');
      runningImports += 1;
      try {
        const newStore = deps.installation.watchImport(call);
        const report = await importEstate(
          { ...buildBulkDeps(deps, newStore.call), schemas: { ...schemas, check: checkStoredSchema } },
          {
            // Do not destroy the stream if reading stops early, because the response uses the same connection.
            stream: body.stream.iterator({ destroyOnReturn: false }),
            format,
            principal,
            actor,
            confirm: query.confirm,
            signal: body.disconnectSignal,
            onWholeExport: newStore.onWholeExport,
            beforeWrite: newStore.beforeWrite,
            showsEffects: query.effects === 'true',
            dryRun: query.dry_run === 'true',
            replaceSecrets: query.replace_secrets === 'true',
          },
        );
        if (query.dry_run !== 'true') recordAuditSummary(describeCounts(report.counts));
        if (!report.dry_run) await newStore.onImported();
        return { body: report };
      } finally {
        runningImports -= 1;
      }
    }),
    // Secrets are exported encrypted or not at all, and only to a caller who may reveal them.
    implementStreamed('GET /export', async ({ principal, query }) => {
      const { format = 'yaml', secrets = 'sealed' } = query;
      if (secrets === 'sealed') requirePermission(principal.access.estateWide, 'secret:reveal');
      const view = await estate.store.openView();
      const stream = Readable.from(exportEstate(view, { format, secrets }), { objectMode: false });
      const timer = setTimeout(
        () => stream.destroy(new Error('the export took too long')),
        EXPORT_TIMEOUT_MS,
      ).unref();
      // End the read transaction even if the client has disconnected.
      stream.once('close', () => {
        clearTimeout(timer);
        void view[Symbol.asyncDispose]();
      });
      return { mediaType: `${BULK_MEDIA_TYPES[format]}; charset=utf-8`, stream };
    }),
  ];
}

/** For example, `pillars: 3 created, 1 updated`. */
function describeCounts(counts: ImportReport['counts']): string {
  const parts = Object.entries(counts)
    .filter(([, { created, updated }]) => created + updated > 0)
    .map(([kind, { created, updated }]) => `${kind}: ${created} created, ${updated} updated`);
  return parts.join('; ') || 'nothing changed';
}
