import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import {
  createEventMatcher,
  type FindEventsOptions,
  findEvents,
  listReadableLogSegments,
  type ParsedEvent,
  readRawLines,
} from '@colonnade/audit-log';
import {
  createEventListSender,
  createReloadingWebhookClient,
  createThrottle,
  type EventListSender,
  type ReloadingWebhookClient,
} from '@colonnade/audit-webhook';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { poll } from '@colonnade/service-kit/retry';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { createFileErrorHandler, EXIT, usageError } from '../errors.ts';
import { parseOptionalSeconds, TIME_RANGE_OPTIONS } from '../terminal/option-values.ts';
import type { Output } from '../terminal/output.ts';
import { type LoggedEvent, readEventFiles, readPolicyFilter, requireJsonLines } from './audit-files.ts';
import {
  AUDIT_LOG_FILE_OPTION,
  describeSkippedLines,
  parseAuditQuery,
  resolveAuditLogPath,
} from './audit-log.ts';

const BATCH_LIMITS = { events: 200, bytes: 4 * 1024 * 1024 };
const MAX_ATTEMPTS = 5;
const MAX_SHOWN = 20;

type Row = Record<'time' | 'audit_id' | 'stage' | 'user' | 'verb' | 'uri', string>;

type ImportJob = {
  files: readonly string[];
  log: string;
  /** The keys of the events not yet found in Colonnade's log. */
  missing: Set<string>;
  signal: AbortSignal;
  reportProgress(progress: string): void;
  note(text: string): void;
};

export const auditImportCommand = defineCommand({
  path: 'audit import',
  summary: 'fill gaps in the audit log from a kube-apiserver’s own log',
  details:
    'Run this on the audit-sink host. It matches events by audit ID, stage and request time, sends the missing ones to audit-sink, and waits until they appear in the log. It is safe to repeat. Exits with 8 if events are still missing or lines are unreadable.',
  args: { file: { help: 'a file written to --audit-log-path, plain or .gz', repeat: true } },
  options: {
    ...AUDIT_LOG_FILE_OPTION,
    'webhook-config': {
      value: 'FILE',
      help: 'the API server’s --audit-webhook-config-file, whose address identifies the cluster',
    },
    ...TIME_RANGE_OPTIONS,
    policy: {
      value: 'FILE',
      help: 'the log’s policy; events it excludes do not count as missing (default: AUDIT_LOG_POLICY_FILE)',
    },
    wait: { value: 'SPAN', help: 'how long to wait for the events to reach the log (default: 60s)' },
    all: { help: `list every missing event, not only the first ${MAX_SHOWN}` },
    'dry-run': { help: 'only report what is missing' },
  },
  examples: [
    ['audit import cp-1.log cp-2.log --log audit.log --webhook-config webhook.yaml', 'fill the gaps'],
    [
      'audit import cp-1.log --log audit.log --until 5m --dry-run',
      'confirm that nothing older than five minutes is missing',
    ],
  ],
  async run({ out, env, json, signal }, { args, options }) {
    const config = options['dry-run'] ? undefined : options['webhook-config'];
    if (config === undefined && !options['dry-run'])
      throw usageError(
        'specify --webhook-config with the kubeconfig that the API server uses to reach audit-sink, or use --dry-run',
      );
    const waitMs = Number(parseOptionalSeconds('wait', options.wait) ?? 60n) * 1000;
    const isInTimeRange = createEventMatcher(parseAuditQuery(options, Date.now()));
    const filter = await readPolicyFilter(
      options.policy ?? (env.AUDIT_LOG_POLICY_FILE || undefined),
      out.note,
    );
    using webhookClient = config === undefined ? undefined : createReloadingWebhookClient(config, () => {});
    using progress = createProgress();
    const job: ImportJob = {
      files: args.file,
      log: resolveAuditLogPath(options, env),
      missing: new Set(),
      signal,
      reportProgress: progress.update,
      note: out.note,
    };
    const startMs = Date.now();
    await requireComparableFiles(job);
    const unreadable = await collectKeys(job, (event) => isInTimeRange(event) && filter?.(event) !== 'None');
    const compared = job.missing.size;
    await removeLoggedEvents(job, { onSkipped: (skipped) => out.note(describeSkippedLines(skipped)) });
    const missing = job.missing.size;
    const { rows, ...span } = await sendMissingEvents(job, webhookClient, options.all ? missing : MAX_SHOWN);
    if (webhookClient !== undefined) await waitForLog(job, startMs, waitMs);
    const stillMissing = job.missing.size;
    const result = {
      compared,
      missing,
      ...span,
      added: missing - stillMissing,
      still_missing: stillMissing,
      unreadable,
    };
    if (json) await out.json(fromPlain({ ...result, events: rows }));
    else await printImportSummary(out, rows, result);
    return stillMissing + unreadable === 0 ? EXIT.ok : EXIT.differs;
  },
});

/**
 * Identifies an event. The key includes the request time, because clients can choose their audit ID and could otherwise
 * hide one request behind another.
 */
function getEventKey({ auditID, stage, requestReceivedTimestamp }: ParsedEvent): string {
  return hash('sha256', `${stage} ${requestReceivedTimestamp} ${auditID}`, 'binary');
}

async function requireComparableFiles({ files, log }: ImportJob): Promise<void> {
  for (const file of files) {
    if (!(await stat(file).catch(createFileErrorHandler(file))).isFile())
      throw usageError(`${file} is a folder or a pipe: specify the log files themselves`);
  }
  // If the log were in the legacy format, every event would appear to be missing.
  const newest = (await listReadableLogSegments(log)).at(-1)?.log ?? log;
  for await (const { bytes } of readRawLines(newest)) return requireJsonLines(newest, bytes.toString('utf8'));
}

/** @returns the number of unreadable lines */
async function collectKeys(job: ImportJob, isWanted: (event: ParsedEvent) => boolean): Promise<number> {
  let unreadable = 0;
  const onUnreadable = (problem: string) => {
    unreadable += 1;
    if (unreadable <= MAX_SHOWN) job.note(problem);
  };
  for await (const { event } of readEventFiles(job.files, onUnreadable)) {
    job.signal.throwIfAborted();
    if (isWanted(event)) job.missing.add(getEventKey(event));
    if (job.missing.size > LIMITS.auditImportEvents)
      throw usageError(
        `more than ${LIMITS.auditImportEvents} events: specify fewer files, or use --since and --until`,
      );
    job.reportProgress(`${job.missing.size} events read`);
  }
  return unreadable;
}

async function removeLoggedEvents(job: ImportJob, options: FindEventsOptions): Promise<void> {
  for await (const { event, file } of findEvents(job.log, {}, options)) {
    job.signal.throwIfAborted();
    job.missing.delete(getEventKey(event));
    if (job.missing.size === 0) return;
    job.reportProgress(`looking for ${job.missing.size} events in ${file}`);
  }
}

/**
 * Sends the missing events if a webhook client is given.
 * @returns the first `maxRows` events, and the time range of all of them
 */
async function sendMissingEvents(
  job: ImportJob,
  webhookClient: ReloadingWebhookClient | undefined,
  maxRows: number,
) {
  const summary = {
    rows: [] as Row[],
    missing_from: null as string | null,
    missing_to: null as string | null,
  };
  const sendList = webhookClient && createSender(job, webhookClient);
  let processedCount = 0;
  for await (const batch of readMissingBatches(job)) {
    for (const row of batch.map(toRow)) {
      if (summary.rows.length < maxRows) summary.rows.push(row);
      if (summary.missing_from === null || row.time < summary.missing_from) summary.missing_from = row.time;
      if (summary.missing_to === null || row.time > summary.missing_to) summary.missing_to = row.time;
    }
    const sendResult = await sendList?.(batch, job.signal);
    for (const { item, status } of sendResult?.refused ?? [])
      job.note(`audit-sink refused ${item.event.auditID} with HTTP ${status}`);
    processedCount += batch.length;
    job.reportProgress(`${processedCount} of ${job.missing.size} missing events`);
  }
  return summary;
}

/** Yields the missing events in batches, once each even if they appear in several files. */
async function* readMissingBatches({ files, missing, signal }: ImportJob): AsyncGenerator<LoggedEvent[]> {
  const pendingKeys = new Set(missing);
  let batch: LoggedEvent[] = [];
  let bytes = 0;
  for await (const entry of readEventFiles(files, () => {})) {
    signal.throwIfAborted();
    if (pendingKeys.size === 0) break;
    if (!pendingKeys.delete(getEventKey(entry.event))) continue;
    batch.push(entry);
    bytes += entry.bytes.length;
    if (batch.length < BATCH_LIMITS.events && bytes < BATCH_LIMITS.bytes) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

function createSender({ note }: ImportJob, webhookClient: ReloadingWebhookClient): EventListSender {
  const onFailure = ({ message }: ColonnadeError, attempt: number) => {
    if (attempt >= MAX_ATTEMPTS)
      throw new ColonnadeError(
        'unavailable',
        `${message}. Check the address and credentials in --webhook-config, then repeat the import`,
      );
    note(`try ${attempt}: ${message}`);
  };
  return createEventListSender({
    format: 'eventlist',
    post: webhookClient.post,
    throttle: createThrottle(100, 100),
    initialBackoffMs: 500,
    trustsEmptyList: true,
    onFailure,
    onResponse() {},
    onSuccess() {},
  });
}

/**
 * Waits for the events to appear in the log. A successful send is not proof enough, because the kubeconfig might point
 * to a different audit-sink.
 */
async function waitForLog(job: ImportJob, startMs: number, waitMs: number): Promise<void> {
  const isLogged = async (): Promise<boolean> => {
    job.signal.throwIfAborted();
    // A file can be rotated or compressed while we read it. The next pass finds it under its new name.
    await removeLoggedEvents(job, { writtenSinceMs: startMs - 60_000 }).catch((error: { code?: string }) => {
      if (error.code !== 'not_found' && error.code !== 'ENOENT') throw error;
    });
    return job.missing.size === 0;
  };
  if (job.missing.size > 0 && waitMs > 0) await poll({ timeoutMs: waitMs + 500, pause: 500 }, isLogged);
  if (job.missing.size > 0)
    job.note(
      `${job.missing.size} events have not reached ${job.log}: check "colonnade status", "colonnade audit dead" and --policy`,
    );
}

function toRow({ event }: LoggedEvent): Row {
  const user = String((event.user as { username?: unknown } | undefined)?.username ?? '-');
  const { stageTimestamp, auditID, stage, verb, requestURI } = event;
  return {
    time: String(stageTimestamp),
    audit_id: auditID,
    stage,
    user,
    verb: String(verb),
    uri: String(requestURI),
  };
}

async function printImportSummary(
  out: Output,
  rows: readonly Row[],
  result: { missing: number },
): Promise<void> {
  const columns = (['time', 'audit_id', 'stage', 'user', 'verb', 'uri'] as const).map((name) => ({
    title: name.toUpperCase().replace('_', ' '),
    format: (row: Row) => row[name],
  }));
  if (rows.length > 0) await out.table<Row>(columns).add(rows);
  if (result.missing > rows.length)
    await out.line(`and ${result.missing - rows.length} more (--all lists them)`);
  await out.fields(
    Object.entries(result).map(([name, value]) => [name.replace('_', ' '), String(value ?? '-')]),
  );
}
