import { plural, quantity } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { asList, asObject, columnsOf, textOf } from '../terminal/answers.ts';
import { momentOf } from '../terminal/option-values.ts';
import { createProgress } from '../terminal/output.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';

export const scopeRestore = defineCommand({
  path: 'scope restore',
  group: 'whole scopes of the estate',
  summary: 'restore a whole scope to a point in time, after showing the changes',
  details:
    'If a pillar cannot be restored, nothing is restored and the exit code is 8. Use --pid to choose the other pillars. Each transaction restores up to 200 pillars. After an interruption, repeat the command with the clock that it showed.',
  args: { pillarenv: { help: 'the scope: base, or as pillars show it' } },
  options: {
    at: {
      value: 'WHEN',
      required: true,
      help: 'a clock, or a time: RFC 3339, or a span such as 90m, 12h, 7d',
    },
    pid: { value: 'PID', repeat: true, help: 'only this pillar; repeatable' },
    'dry-run': { help: 'only show what would change' },
    ...YES_OPTION,
  },
  examples: [
    ['scope restore base --at 42 --dry-run', 'what the root was at clock 42'],
    ['scope restore "collection:shop;user:ann" --at 12h', 'as it was twelve hours ago'],
  ],
  async run(session, { args, options }) {
    const at = momentOf('at', options.at);
    const body: ValueObject = {
      pillarenv: args.pillarenv,
      at,
      ...(options.pid.length === 0 ? {} : { pids: [...options.pid] }),
    };
    const preview = await readPreview(session, body);
    const blocked = asList(preview.conflicts).length > 0;
    if (!session.json || options['dry-run'] || blocked) await showPlan(session, preview);
    if (blocked) return EXIT.differs;
    if (options['dry-run']) return EXIT.ok;
    await confirm(`restore ${args.pillarenv} as shown`, options.yes);
    const done = await restoreParts(session, { ...body, at: preview.at ?? at }, preview);
    if (session.json) await session.out.json(done);
    else session.out.note(`restored, clock ${textOf(done.clock)}`);
    return EXIT.ok;
  },
});

const LISTS = ['create', 'update', 'delete', 'conflicts'] as const;

async function askPart({ api }: Session, body: ValueObject, headers?: Record<string, string>) {
  return asObject((await api().call('POST', '/scopes/restore', body, headers)).value);
}

/** All parts as one. */
async function readPreview(session: Session, body: ValueObject): Promise<ValueObject> {
  using progress = createProgress();
  const ask = { ...body, dry_run: true };
  let all = await askPart(session, ask);
  while (typeof all.next_cursor === 'string') {
    progress.say(`${quantity(countOf(all), 'change')} found`);
    all = join(all, await askPart(session, { ...ask, at: all.at ?? null, cursor: all.next_cursor }));
  }
  return all;
}

/** Part by part, each one on the state that the one before left. @throws what stopped it, having told how to go on */
async function restoreParts(session: Session, body: ValueObject, preview: ValueObject): Promise<ValueObject> {
  using progress = createProgress();
  const total = countOf(preview);
  const one = (etag: Value | undefined, more: ValueObject) =>
    askPart(session, { ...body, ...more }, { 'if-match': textOf(etag) });
  let all = await one(preview.etag, {});
  try {
    while (typeof all.next_cursor === 'string') {
      progress.say(`${countOf(all)} of ${total} restored`);
      all = join(all, await one(all.etag, { cursor: all.next_cursor }));
    }
  } catch (thrown) {
    session.out.note(
      `${countOf(all)} of ${total} ${plural(countOf(all), 'is', 'are')} restored; to continue, run the same command with --at ${textOf(body.at)}`,
    );
    throw thrown;
  }
  return all;
}

function countOf(part: ValueObject): number {
  return ['create', 'update', 'delete'].reduce((sum, what) => sum + asList(part[what]).length, 0);
}

function join(all: ValueObject, part: ValueObject): ValueObject {
  const lists = LISTS.map((what) => [what, [...asList(all[what]), ...asList(part[what])]]);
  const unchanged = BigInt(textOf(all.unchanged)) + BigInt(textOf(part.unchanged));
  return { ...all, ...part, ...Object.fromEntries(lists), unchanged };
}

async function showPlan({ out, json }: Session, preview: ValueObject): Promise<void> {
  if (json) return await out.json(preview);
  const rows = LISTS.flatMap((list) => {
    const what = list === 'conflicts' ? 'IN THE WAY' : list;
    return asList(preview[list]).map((one) => ({ ...asObject(one), what }));
  });
  const why = (row: ValueObject) => textOf(row.reason ?? row.version);
  await out.table(columnsOf({ WHAT: 'what', NAME: 'name', PID: 'pid', VERSION: why })).add(rows);
  out.note(`as at clock ${textOf(preview.at)}; ${textOf(preview.unchanged)} stay as they are`);
}
