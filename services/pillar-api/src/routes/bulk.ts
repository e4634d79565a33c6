import { Readable } from 'node:stream';
import type { ImportReport } from '@colonnade/contracts';
import { BULK_MEDIA_TYPES, ColonnadeError } from '@colonnade/contracts';
import { requirePermission } from '../auth/rights.ts';
import { exportEstate } from '../bulk/export.ts';
import { importEstate } from '../bulk/import.ts';
import { summarise } from '../estate/reasons.ts';
import type { Route } from '../http/route.ts';
import { implementStreamed } from '../http/streamed-route.ts';
import { bulkParts, type Parts } from './parts.ts';

/** Imports of one process at a time: each holds memory for the names of its records, and the switch is one transaction. */
const IMPORTS_AT_ONCE = 1;
/** How long one export may keep its read transaction, in milliseconds. SQLite's WAL grows meanwhile. */
const LONGEST_EXPORT_MS = 10 * 60_000;

/** Import and export. An import takes all records or none, and an export shows the whole estate at one moment. */
export function bulkRoutes(parts: Parts): readonly Route[] {
  const { estate, schemas } = parts;
  let running = 0;
  // An export may hold a schema that is refused as a new one. It only has to run.
  const checkStored: typeof schemas.check = async (caller, schema) =>
    void (await schemas.faultsOf(caller, schema, null));
  return [
    implementStreamed('POST /import', async ({ principal, actor, query, body, call }) => {
      if (body === undefined) throw new ColonnadeError('bad_request', 'the request needs a body');
      const format = body.mediaType === BULK_MEDIA_TYPES.yaml ? 'yaml' : 'json';
      if (query.format !== undefined && query.format !== format) {
        const why = 'format: does not match the Content-Type';
        throw new ColonnadeError('unprocessable', why, { field: 'format' });
      }
      if (query.effects === 'true' && query.dry_run !== 'true')
        throw new ColonnadeError('unprocessable', 'effects: needs dry_run=true', { field: 'effects' });
      if (running >= IMPORTS_AT_ONCE)
        throw new ColonnadeError('overloaded', 'another import is under way; try again when it has ended');
      running += 1;
      try {
        const report = await importEstate(
          { ...bulkParts(parts, call), schemas: { ...schemas, check: checkStored } },
          {
            // Not destroyed when the rest is not read: the answer goes over the same connection.
            stream: body.stream.iterator({ destroyOnReturn: false }),
            format,
            principal,
            actor,
            confirm: query.confirm,
            signal: body.left,
            showsEffects: query.effects === 'true',
            dryRun: query.dry_run === 'true',
            replaceSecrets: query.replace_secrets === 'true',
          },
        );
        if (query.dry_run !== 'true') summarise(describeCounts(report.counts));
        return { body: report };
      } finally {
        running -= 1;
      }
    }),
    // Secrets are exported sealed or not at all, and only to a caller who may reveal them.
    implementStreamed('GET /export', async ({ principal, query }) => {
      const { format = 'yaml', secrets = 'sealed' } = query;
      if (secrets === 'sealed') requirePermission(principal.access.whole, 'secret:reveal');
      const view = await estate.store.openView();
      const stream = Readable.from(exportEstate(view, { format, secrets }), { objectMode: false });
      const timer = setTimeout(
        () => stream.destroy(new Error('the export took too long')),
        LONGEST_EXPORT_MS,
      ).unref();
      // Ends the read transaction, also when the client has gone.
      stream.once('close', () => {
        clearTimeout(timer);
        void view[Symbol.asyncDispose]();
      });
      return { mediaType: `${BULK_MEDIA_TYPES[format]}; charset=utf-8`, stream };
    }),
  ];
}

/** `pillars: 3 created, 1 updated` */
function describeCounts(counts: ImportReport['counts']): string {
  const parts = Object.entries(counts)
    .filter(([, { created, updated }]) => created + updated > 0)
    .map(([kind, { created, updated }]) => `${kind}: ${created} created, ${updated} updated`);
  return parts.join('; ') || 'nothing changed';
}
