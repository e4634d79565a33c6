import type { OperationBody, OperationResponse } from '@colonnade/api-client';
import { formatQuantity, pluralize } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { parseClockOrTime } from '../terminal/option-values.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { showTableIfAny } from '../terminal/results.ts';

type RestoreRequest = OperationBody<'POST /scopes/restore'>;
type RestorePage = OperationResponse<'POST /scopes/restore'>;

export const scopeRestoreCommand = defineCommand({
  path: 'scope restore',
  group: 'restore all pillars of base, a collection or a minion',
  summary: 'preview and restore a whole scope to a point in time',
  details:
    'If any pillar cannot be restored, nothing is restored and the exit code is 8; use --pid to restore only the others. Each transaction restores up to 200 pillars. If the command is interrupted, run it again with the clock that it printed.',
  args: { pillarenv: { help: 'the scope: base, collection:ID, or a pillarenv as shown by "pillar get"' } },
  options: {
    at: {
      value: 'WHEN',
      required: true,
      help: 'a clock, or a time: RFC 3339, or a span such as 90m, 12h, 7d',
    },
    pid: { value: 'PID', repeat: true, help: 'only this pillar; repeatable' },
    'dry-run': { help: 'only show what would change, and warn if it would be refused' },
    ...YES_OPTION,
  },
  examples: [
    ['scope restore base --at 42 --dry-run', 'preview restoring base to clock 42'],
    ['scope restore collection:shop --at 12h', 'as it was twelve hours ago'],
  ],
  calls: ['POST /scopes/restore'],
  async run(session, { args, options }) {
    const at = parseClockOrTime('at', options.at);
    const body: RestoreRequest = {
      pillarenv: args.pillarenv,
      at,
      ...(options.pid.length === 0 ? {} : { pids: [...options.pid] }),
    };
    const preview = await readPreview(session, body);
    const isBlocked = preview.conflicts.length > 0;
    if (!session.json || options['dry-run'] || isBlocked) await showPlan(session, preview);
    for (const warning of preview.warnings ?? []) session.out.note(`warning: ${warning}`);
    if (preview.refusal !== undefined)
      session.out.note(`warning: this restore would be refused: ${preview.refusal}`);
    if (isBlocked) return EXIT.differs;
    if (options['dry-run']) return EXIT.ok;
    await confirm(`restore ${args.pillarenv} as shown`, options.yes);
    const result = await restorePages(session, { ...body, at: preview.at }, preview);
    if (session.json) await session.out.json(result);
    else session.out.note(`restored, clock ${result.clock}`);
    return EXIT.ok;
  },
});

function requestPage(
  { api }: Session,
  body: RestoreRequest,
  headers?: Record<string, string>,
): Promise<RestorePage> {
  return api().call('POST /scopes/restore', { body, headers });
}

/** Fetches every page of the preview and joins them. */
async function readPreview(session: Session, body: RestoreRequest): Promise<RestorePage> {
  using progress = createProgress();
  const request = { ...body, dry_run: true };
  let combined = await requestPage(session, request);
  while (typeof combined.next_cursor === 'string') {
    progress.update(`${formatQuantity(countChanges(combined), 'change')} found`);
    combined = joinPages(
      combined,
      await requestPage(session, { ...request, at: combined.at, cursor: combined.next_cursor }),
    );
  }
  return combined;
}

/**
 * Restores one page at a time, passing along the previous page's ETag. On failure, prints how to resume and rethrows.
 */
async function restorePages(
  session: Session,
  body: RestoreRequest,
  preview: RestorePage,
): Promise<RestorePage> {
  using progress = createProgress();
  const total = countChanges(preview);
  const restorePage = (etag: string, cursor?: string) =>
    requestPage(session, { ...body, cursor }, { 'if-match': etag });
  let combined = await restorePage(preview.etag);
  try {
    while (typeof combined.next_cursor === 'string') {
      progress.update(`${countChanges(combined)} of ${total} restored`);
      combined = joinPages(combined, await restorePage(combined.etag, combined.next_cursor));
    }
  } catch (error) {
    session.out.note(
      `${countChanges(combined)} of ${total} ${pluralize(countChanges(combined), 'is', 'are')} restored; to continue, run the same command with --at ${body.at}`,
    );
    throw error;
  }
  return combined;
}

function countChanges(page: RestorePage): number {
  return page.create.length + page.update.length + page.delete.length;
}

function joinPages(combined: RestorePage, page: RestorePage): RestorePage {
  return {
    ...combined,
    ...page,
    create: [...combined.create, ...page.create],
    update: [...combined.update, ...page.update],
    delete: [...combined.delete, ...page.delete],
    unchanged: combined.unchanged + page.unchanged,
    conflicts: [...combined.conflicts, ...page.conflicts],
    ...(combined.warnings && { warnings: [...combined.warnings, ...(page.warnings ?? [])] }),
  };
}

async function showPlan(session: Session, preview: RestorePage): Promise<void> {
  if (session.json) return await session.out.json(preview);
  const rows = [
    ...preview.create.map((pillar) => ({ ...pillar, what: 'create', why: pillar.version })),
    ...preview.update.map((pillar) => ({ ...pillar, what: 'update', why: pillar.version })),
    ...preview.delete.map((pillar) => ({ ...pillar, what: 'delete', why: null })),
    ...preview.conflicts.map((conflict) => ({ ...conflict, what: 'IN THE WAY', why: conflict.reason })),
  ];
  await showTableIfAny(session, rows, { WHAT: 'what', NAME: 'name', PID: 'pid', VERSION: 'why' });
  session.out.note(`this restores the scope to clock ${preview.at}; unchanged pillars: ${preview.unchanged}`);
}
