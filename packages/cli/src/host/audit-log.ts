import {
  createMatcher,
  findEvents,
  followLog,
  listReadable,
  type ParsedEvent,
  type Query,
  readEvent,
  type Skipped,
} from '@colonnade/audit-log';
import { defineCommand, type OptionSpec } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { TIME_OPTIONS, timeOf } from '../terminal/option-values.ts';
import { createProgress } from '../terminal/output.ts';
import { isWrite, lastStages, REQUEST_COLUMNS, showStage } from './audit-lines.ts';

/** Which records; the names are those of an audit.k8s.io/v1 Event. */
export const QUERY_OPTIONS = {
  user: { value: 'NAME', help: 'only requests of this user' },
  verb: { value: 'VERB', help: 'only this verb, such as create or reveal' },
  resource: { value: 'NAME', help: 'kind of object, such as pillars or pillars/reveal' },
  namespace: { value: 'NAME', help: 'its namespace: target type or collection' },
  name: { value: 'NAME', orArgument: true, help: 'the object' },
  cluster: { value: 'NAME', help: 'the Kubernetes cluster that sent it' },
  'audit-id': { value: 'ID', help: 'only the request with this Audit-ID' },
  ...TIME_OPTIONS,
} satisfies Record<string, OptionSpec>;

export const LOG_OPTION = {
  log: { value: 'FILE', help: 'the audit log (default: COLONNADE_AUDIT_LOG)' },
} satisfies Record<string, OptionSpec>;

/** The first rows decide the widths of the columns. */
const ROWS_AT_ONCE = 500;

export const auditFind = defineCommand({
  path: 'audit find',
  group: 'find out who did what, and verify the audit log',
  summary: 'find records in the audit log and its rotated files, oldest first',
  details:
    'A terminal shows a table: one row for each request, and for each change of a batch. A pipe gets one line for each stage of a request. --json prints the records unchanged. Lines that are not in the journal are left out, with exit code 8.',
  options: {
    ...LOG_OPTION,
    ...QUERY_OPTIONS,
    writes: { help: 'only changes: no reads, dry runs or refused requests' },
    table: { help: 'print the table in a pipe too, as --writes and --csv do' },
  },
  examples: [
    ['audit find --log audit.log --name motd --writes', 'who changed a pillar'],
    ['audit find --log audit.log --user ann --verb reveal --since 7d', 'what she has revealed this week'],
    ['audit find --log audit.log --resource pillars --name motd --json', 'all about one pillar'],
  ],
  async run({ out, env, json, csv, signal }, { options }) {
    using progress = createProgress();
    let found = 0;
    let skipped = false;
    const onSkipped = (what: Skipped) => {
      skipped = true;
      out.note(skippedNote(what));
    };
    const query = readQuery(options, Date.now());
    const records = findEvents(logPath(options, env), query, { onSkipped });
    const isTable = !json && (out.isTerminal || csv || options.table || options.writes);
    const table = out.table(REQUEST_COLUMNS);
    const rows: ParsedEvent[] = [];
    try {
      for await (const { file, line, event } of isTable || options.writes ? lastStages(records) : records) {
        signal.throwIfAborted();
        if (options.writes && !isWrite(event)) continue;
        found += 1;
        if (!out.isTerminal) progress.say(`${found} records, now in ${file}`);
        if (!isTable) await (json ? out.line(line) : showStage(out, event));
        else if (rows.push(event) === ROWS_AT_ONCE) await table.add(rows.splice(0));
      }
    } finally {
      // Also what was found before a damaged file.
      if (rows.length > 0) await table.add(rows);
    }
    if (isTable && found === 0) out.note('no record matches');
    return skipped ? EXIT.differs : EXIT.ok;
  },
});

export const auditTail = defineCommand({
  path: 'audit tail',
  summary: 'show the last records of the audit log, then new ones',
  details: 'It follows the log across rotations, until Ctrl-C. --json prints the records unchanged.',
  options: {
    ...LOG_OPTION,
    ...QUERY_OPTIONS,
    lines: { value: 'N', help: 'number of earlier records to show first (default: 10)' },
    once: { help: 'exit instead of waiting for more' },
  },
  examples: [
    ['audit tail --log audit.log --verb delete', 'deletions as they happen'],
    ['audit tail --log audit.log --lines 100 --once', 'the last hundred'],
  ],
  async run({ out, env, json, signal }, { options }) {
    const last = options.lines ?? '10';
    if (!/^\d{1,6}$/u.test(last)) throw usageError(`--lines: "${last}" is not a number`);
    const matches = createMatcher(readQuery(options, Date.now()));
    const wanted = (line: string) => {
      const read = readEvent(Buffer.from(line));
      return read.ok && matches(read.event) ? read.event : undefined;
    };
    const follow = !options.once;
    const settings = {
      last: Number(last),
      follow,
      signal,
      matches: (line: string) => wanted(line) !== undefined,
    };
    const log = logPath(options, env);
    await listReadable(log);
    for await (const line of followLog(log, settings)) {
      const event = wanted(line);
      if (event !== undefined) await (json ? out.line(line) : showStage(out, event));
    }
    signal.throwIfAborted();
  },
});

type QueryOptions = { [K in keyof typeof QUERY_OPTIONS]?: string | undefined };

/** @throws ColonnadeError `misconfigured` naming a time that is none */
export function readQuery(options: QueryOptions, nowMs: number): Query {
  const { user, verb, resource, namespace, name, 'audit-id': auditID } = options;
  const [since, until] = [timeOf('since', options.since, nowMs), timeOf('until', options.until, nowMs)];
  if (since !== undefined && until !== undefined && Date.parse(since) > Date.parse(until))
    throw usageError('--since must not be later than --until');
  const query = { user, verb, resource, namespace, name, cluster: options.cluster, auditID, since, until };
  return Object.fromEntries(Object.entries(query).filter(([, text]) => text !== undefined));
}

/** @throws ColonnadeError `misconfigured` when no log is named */
export function logPath(options: { log: string | undefined }, env: NodeJS.ProcessEnv): string {
  const file = options.log ?? env.COLONNADE_AUDIT_LOG;
  if (file) return file;
  throw usageError(
    'no audit log is named: give --log FILE, or set COLONNADE_AUDIT_LOG; the log is on the host of audit-sink',
  );
}

/** What to tell of lines that are no part of the log. */
export function skippedNote({ file, lines }: Skipped): string {
  const what =
    lines === undefined
      ? 'has no journal, so it'
      : `has ${lines} lines that its journal does not know, which`;
  return `${file} ${what} is left out: see audit verify`.replace('which is', 'which are');
}
