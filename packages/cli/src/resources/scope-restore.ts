import type { Answer, Body } from '@colonnade/api-client';
import { plural, quantity } from '@colonnade/contracts';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { showTableIfAny } from '../terminal/answers.ts';
import { momentOf } from '../terminal/option-values.ts';
import { createProgress } from '../terminal/output.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';

type Restore = Body<'POST /scopes/restore'>;
type Part = Answer<'POST /scopes/restore'>;

export const scopeRestore = defineCommand({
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
    const at = momentOf('at', options.at);
    const body: Restore = {
      pillarenv: args.pillarenv,
      at,
      ...(options.pid.length === 0 ? {} : { pids: [...options.pid] }),
    };
    const preview = await readPreview(session, body);
    const blocked = preview.conflicts.length > 0;
    if (!session.json || options['dry-run'] || blocked) await showPlan(session, preview);
    for (const warning of preview.warnings ?? []) session.out.note(`warning: ${warning}`);
    if (preview.refusal !== undefined)
      session.out.note(`warning: this restore would be refused: ${preview.refusal}`);
    if (blocked) return EXIT.differs;
    if (options['dry-run']) return EXIT.ok;
    await confirm(`restore ${args.pillarenv} as shown`, options.yes);
    const done = await restoreParts(session, { ...body, at: preview.at }, preview);
    if (session.json) await session.out.json(done);
    else session.out.note(`restored, clock ${done.clock}`);
    return EXIT.ok;
  },
});

function requestPart({ api }: Session, body: Restore, headers?: Record<string, string>): Promise<Part> {
  return api().call('POST /scopes/restore', { body, headers });
}

/** Fetches every part of the preview and joins them. */
async function readPreview(session: Session, body: Restore): Promise<Part> {
  using progress = createProgress();
  const ask = { ...body, dry_run: true };
  let all = await requestPart(session, ask);
  while (typeof all.next_cursor === 'string') {
    progress.say(`${quantity(countOf(all), 'change')} found`);
    all = join(all, await requestPart(session, { ...ask, at: all.at, cursor: all.next_cursor }));
  }
  return all;
}

/**
 * Restores one part at a time, passing along the previous part's ETag. On failure, prints how to resume and rethrows.
 */
async function restoreParts(session: Session, body: Restore, preview: Part): Promise<Part> {
  using progress = createProgress();
  const total = countOf(preview);
  const one = (etag: string, cursor?: string) =>
    requestPart(session, { ...body, cursor }, { 'if-match': etag });
  let all = await one(preview.etag);
  try {
    while (typeof all.next_cursor === 'string') {
      progress.say(`${countOf(all)} of ${total} restored`);
      all = join(all, await one(all.etag, all.next_cursor));
    }
  } catch (thrown) {
    session.out.note(
      `${countOf(all)} of ${total} ${plural(countOf(all), 'is', 'are')} restored; to continue, run the same command with --at ${body.at}`,
    );
    throw thrown;
  }
  return all;
}

function countOf(part: Part): number {
  return part.create.length + part.update.length + part.delete.length;
}

function join(all: Part, part: Part): Part {
  return {
    ...all,
    ...part,
    create: [...all.create, ...part.create],
    update: [...all.update, ...part.update],
    delete: [...all.delete, ...part.delete],
    unchanged: all.unchanged + part.unchanged,
    conflicts: [...all.conflicts, ...part.conflicts],
    ...(all.warnings && { warnings: [...all.warnings, ...(part.warnings ?? [])] }),
  };
}

async function showPlan(session: Session, preview: Part): Promise<void> {
  if (session.json) return await session.out.json(preview);
  const rows = [
    ...preview.create.map((one) => ({ ...one, what: 'create', why: one.version })),
    ...preview.update.map((one) => ({ ...one, what: 'update', why: one.version })),
    ...preview.delete.map((one) => ({ ...one, what: 'delete', why: null })),
    ...preview.conflicts.map((one) => ({ ...one, what: 'IN THE WAY', why: one.reason })),
  ];
  await showTableIfAny(session, rows, { WHAT: 'what', NAME: 'name', PID: 'pid', VERSION: 'why' });
  session.out.note(`this restores the scope to clock ${preview.at}; unchanged pillars: ${preview.unchanged}`);
}
