import {
  type AuditLogQuery,
  createEventMatcher,
  findEvents,
  followLog,
  hasMatchingEvent,
  listReadableLogSegments,
  type ParsedEvent,
  parseAuditEvent,
  readLogCoverage,
  type SkippedLines,
} from '@colonnade/audit-log';
import {
  type AuditFilterName,
  describeAuditCoverage,
  explainEmptyAuditSearch,
  isApiTokenId,
  OTHER_CASE_NOTE,
  parseApiTokenId,
} from '@colonnade/contracts';
import { createProgress, pauseProgress } from '@colonnade/service-kit/progress';
import { defineCommand, type OptionSpec } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { parseTimeRange, TIME_RANGE_OPTIONS } from '../terminal/option-values.ts';
import {
  isWrite,
  keepLastStages,
  PIPED_AUDIT_COLUMNS,
  printAuditStage,
  TERMINAL_AUDIT_COLUMNS,
} from './audit-lines.ts';

/** Record filters, named after the fields of an audit.k8s.io/v1 Event. */
export const QUERY_OPTIONS = {
  user: { value: 'NAME', help: 'only requests by this user, or that applied their proposal' },
  'token-id': { value: 'ID', help: 'only requests with the token or enrollment that has this ID' },
  verb: { value: 'VERB', help: 'only this verb, such as create or reveal' },
  resource: { value: 'NAME', help: 'only this kind of object, such as pillars or pillars/reveal' },
  namespace: { value: 'NAME', help: 'only this namespace: base, a collection, a master or a target type' },
  name: {
    value: 'NAME',
    orArgument: true,
    help: 'only the object with this name, including a secret’s lookups',
  },
  cluster: { value: 'NAME', help: 'only records from this Kubernetes cluster' },
  'audit-id': { value: 'ID', help: 'only the request with this Audit-ID' },
  ...TIME_RANGE_OPTIONS,
} satisfies Record<string, OptionSpec>;

export const AUDIT_LOG_FILE_OPTION = {
  log: { value: 'FILE', help: 'the audit log (default: COLONNADE_AUDIT_LOG)' },
} satisfies Record<string, OptionSpec>;

/** The start of an ID can be a valid ID itself, so an empty result must not suggest that the token was never used. */
export const WHOLE_TOKEN_ID_NOTE =
  '--token-id matches only a whole ID, which usually has 16 characters, or 32 for a sign-in. Check that yours is complete.';

/** The first batch of rows determines the column widths. */
const ROWS_PER_BATCH = 500;

export const auditFindCommand = defineCommand({
  path: 'audit find',
  group: 'find out who did what, and verify the audit log',
  summary: 'find records in the audit log and its rotated files, oldest first',
  details:
    'On a terminal, prints a table with one row per request and per change in a batch. In a pipe, prints one line per request stage. --json prints the records unchanged. --name follows a pillar across renames. Lines that are not in the journal are skipped, and the exit code is 8. With --since, older lines are not checked, so only "audit verify" proves that the whole log is intact.',
  options: {
    ...AUDIT_LOG_FILE_OPTION,
    ...QUERY_OPTIONS,
    writes: { help: 'only changes: no reads, dry runs or refused requests' },
    table: { help: 'print the table in a pipe too, as --writes and --csv do' },
  },
  examples: [
    ['audit find --log audit.log --name motd --writes', 'who changed a pillar'],
    ['audit find --log audit.log --user ann --verb reveal --since 7d', 'what Ann revealed this week'],
    ['audit find --log audit.log --token-id 9f2c41d07be3a658', 'what a leaked token did'],
    ['audit find --log audit.log --resource pillars --name motd --json', 'everything about one pillar'],
  ],
  async run({ out, env, json, csv, isHumanReadable, signal }, { options }) {
    using progress = createProgress();
    let matchCount = 0;
    let hasSkipped = false;
    const onSkipped = (skippedLines: SkippedLines) => {
      hasSkipped = true;
      out.note(describeSkippedLines(skippedLines));
    };
    const query = parseAuditQuery(options, Date.now());
    const logPath = resolveAuditLogPath(options, env);
    const { coverage } = await readLogCoverage(
      logPath,
      query.since === undefined ? 0 : Date.parse(query.since),
    );
    let emptyNote: string | undefined;
    async function* findInAnyCase() {
      let isEmpty = true;
      for await (const record of findEvents(logPath, query, { onSkipped })) {
        isEmpty = false;
        yield record;
      }
      // Skipped lines have been reported, and may be the reason.
      if (!isEmpty || hasSkipped) return;
      const { note, mayBeOtherCase } = await explainEmptySearch(logPath, query);
      const anyCaseQuery = { ...query, anyCase: true };
      if (!mayBeOtherCase) emptyNote = note;
      else if (!(await hasMatchingEvent(logPath, anyCaseQuery)))
        emptyNote = (await explainEmptySearch(logPath, anyCaseQuery)).note;
      else {
        out.note(OTHER_CASE_NOTE);
        yield* findEvents(logPath, anyCaseQuery);
      }
    }
    const records = findInAnyCase();
    const isTable = !json && (out.isTerminal || csv || options.table || options.writes);
    const table = out.table(isHumanReadable ? TERMINAL_AUDIT_COLUMNS : PIPED_AUDIT_COLUMNS);
    const rows: ParsedEvent[] = [];
    try {
      for await (const { file, line, event } of isTable || options.writes
        ? keepLastStages(records)
        : records) {
        signal.throwIfAborted();
        if (options.writes && !isWrite(event)) continue;
        matchCount += 1;
        progress.update(`${matchCount} records, now in ${file}`);
        if (!isTable) await (json ? out.line(line) : printAuditStage(out, event));
        else if (rows.push(event) === ROWS_PER_BATCH) await table.add(rows.splice(0));
      }
    } finally {
      // Print the rows found so far, even if a damaged file stopped the search.
      if (rows.length > 0) await table.add(rows);
    }
    if (matchCount === 0) out.note(emptyNote ?? 'no record matches');
    if (query.tokenId !== undefined && matchCount === 0) out.note(WHOLE_TOKEN_ID_NOTE);
    const coverageNote = describeAuditCoverage(coverage);
    if (coverageNote !== undefined) out.note(`warning: ${coverageNote}.`);
    return hasSkipped ? EXIT.differs : EXIT.ok;
  },
});

export const auditTailCommand = defineCommand({
  path: 'audit tail',
  summary: 'show the last records of the audit log, then new ones',
  details: 'Follows the log across rotations until you press Ctrl-C. --json prints the records unchanged.',
  options: {
    ...AUDIT_LOG_FILE_OPTION,
    ...QUERY_OPTIONS,
    lines: { value: 'N', help: 'number of earlier records to show first (default: 10)' },
    once: { help: 'exit instead of waiting for more' },
  },
  examples: [
    ['audit tail --log audit.log --verb delete', 'deletions as they happen'],
    ['audit tail --log audit.log --lines 100 --once', 'the last 100 records'],
  ],
  async run({ out, env, json, signal }, { options }) {
    const last = options.lines ?? '10';
    if (!/^\d{1,6}$/u.test(last)) throw usageError(`--lines: "${last}" is not a number`);
    const matches = createEventMatcher({ ...parseAuditQuery(options, Date.now()), anyCase: true });
    const parseIfMatching = (line: string) => {
      const result = parseAuditEvent(Buffer.from(line));
      return result.ok && matches(result.event) ? result.event : undefined;
    };
    const follow = !options.once;
    using _pause = follow ? pauseProgress() : undefined;
    const settings = {
      last: Number(last),
      follow,
      signal,
      matches: (line: string) => parseIfMatching(line) !== undefined,
    };
    const log = resolveAuditLogPath(options, env);
    await listReadableLogSegments(log);
    let hasMatch = false;
    for await (const line of followLog(log, settings)) {
      const event = parseIfMatching(line);
      if (event === undefined) continue;
      hasMatch = true;
      await (json ? out.line(line) : printAuditStage(out, event));
    }
    signal.throwIfAborted();
    if (options['token-id'] !== undefined && !hasMatch) out.note(WHOLE_TOKEN_ID_NOTE);
  },
});

function explainEmptySearch(logPath: string, query: AuditLogQuery) {
  const { since, until, anyCase, tokenId, auditID } = query;
  const search: Parameters<typeof explainEmptyAuditSearch>[0] = {
    ...query,
    token_id: tokenId,
    audit_id: auditID,
  };
  const fieldsByFilter: Partial<Record<AuditFilterName, string>> = {
    token_id: 'tokenId',
    audit_id: 'auditID',
  };
  return explainEmptyAuditSearch(search, (filter) =>
    hasMatchingEvent(logPath, { since, until, anyCase, [fieldsByFilter[filter] ?? filter]: search[filter] }),
  );
}

type QueryOptions = { [K in keyof typeof QUERY_OPTIONS]?: string | undefined };

/** @throws ColonnadeError `misconfigured` for an invalid time */
export function parseAuditQuery(options: QueryOptions, nowMs: number): AuditLogQuery {
  const { user, verb, resource, namespace, name, 'audit-id': auditID } = options;
  const tokenId = parseTokenIdOption(options['token-id']);
  const { since, until } = parseTimeRange(options, nowMs);
  const query = {
    user,
    tokenId,
    verb,
    resource,
    namespace,
    name,
    cluster: options.cluster,
    auditID,
    since,
    until,
  };
  return Object.fromEntries(Object.entries(query).filter(([, text]) => text !== undefined));
}

const ENROLLMENT_ID_PATTERN = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/u;

/**
 * Refuses anything but an ID, because it would match nothing, and "audit list" would send a token in a URL. The text is
 * never quoted, since it may be part of a token.
 * @throws ColonnadeError `misconfigured`
 */
export function parseTokenIdOption(text: string | undefined): string | undefined {
  if (text === undefined || isApiTokenId(text) || ENROLLMENT_ID_PATTERN.test(text)) return text;
  const id = parseApiTokenId(text);
  if (id !== undefined)
    throw usageError(`--token-id takes a token's ID, not the token: use --token-id ${id}`);
  throw usageError(
    '--token-id takes a whole ID of 8 to 32 letters and digits, or the UUID of an enrollment or a master’s token: copy it from "colonnade token list", or from the token, which has the form col_ID_…',
  );
}

/** @throws ColonnadeError `misconfigured` if no log is specified */
export function resolveAuditLogPath(options: { log: string | undefined }, env: NodeJS.ProcessEnv): string {
  const file = options.log ?? env.COLONNADE_AUDIT_LOG;
  if (file) return file;
  throw usageError(
    'no audit log was specified: use --log FILE or set COLONNADE_AUDIT_LOG; the log is on the audit-sink host',
  );
}

/** Describes lines that were skipped because they are not part of the log. */
export function describeSkippedLines({ file, lines }: SkippedLines): string {
  const problem =
    lines === undefined ? 'has no journal, so it' : `has ${lines} lines that are not in its journal, which`;
  return `${file} ${problem} was skipped; run "audit verify"`.replace('which was', 'which were');
}
