import {
  applyLevelFilter,
  type EventLevelFilter,
  findEvents,
  findMissingSequences,
  type SequenceRange,
  type SkippedLines,
} from '@colonnade/audit-log';
import {
  createEventListSender,
  createReloadingWebhookClient,
  createThrottle,
  type SizeLimits,
  truncateToLimit,
  WEBHOOK_FORMATS,
  type WebhookEvent,
  type WebhookFormat,
} from '@colonnade/audit-webhook';
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { fromPlain, type ValueObject } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { parseIntegerOption } from '../terminal/option-values.ts';
import { describeRecord, printRecordDescription } from '../terminal/record-description.ts';
import { readPolicyFilter } from './audit-files.ts';
import {
  AUDIT_LOG_FILE_OPTION,
  describeSkippedLines,
  parseAuditQuery,
  QUERY_OPTIONS,
  resolveAuditLogPath,
} from './audit-log.ts';

/** The same as audit-sink's defaults. */
const SIZE_LIMITS = { maxEventBytes: 102_400, maxBatchEvents: 400, maxBatchBytes: 10 * 1024 * 1024 };
const BURST = 15;
const INITIAL_BACKOFF_MS = 1000;

type ReplayItem = WebhookEvent & { auditID: string; time: string };
export const auditReplayCommand = defineCommand({
  path: 'audit replay',
  summary: 'resend audit log records to the webhook',
  details:
    'Resends records that the webhook missed. To fill a gap, pass the gap record’s colonnade/gap-from as --from-seq and its colonnade/gap-to as --to-seq. Records are sent in order and may arrive twice. The webhook’s policy applies. After --tries consecutive failures, the command stops and reports the last record sent.',
  options: {
    ...AUDIT_LOG_FILE_OPTION,
    ...QUERY_OPTIONS,
    'from-seq': { value: 'N', help: 'the first sequence number, as shown in a gap record' },
    'to-seq': { value: 'N', help: 'the last sequence number' },
    'webhook-config': {
      value: 'FILE',
      required: true,
      help: 'the webhook kubeconfig that audit-sink uses',
    },
    'webhook-format': {
      value: 'FORMAT',
      choices: WEBHOOK_FORMATS,
      help: 'the format that audit-sink uses (default: AUDIT_WEBHOOK_FORMAT, or else eventlist)',
    },
    policy: {
      value: 'FILE',
      help: 'the webhook audit policy that audit-sink uses (default: AUDIT_WEBHOOK_POLICY_FILE)',
    },
    qps: { value: 'N', help: 'requests per second (default: 10)' },
    tries: { value: 'N', help: 'consecutive failures before giving up (default: 5)' },
    truncate: { help: 'leave out the bodies of records over 100 KiB' },
    'dry-run': { help: 'only count the records' },
  },
  examples: [
    [
      'audit replay --log audit.log --webhook-config webhook.yaml --from-seq 1200 --to-seq 5295',
      'the range of a gap record',
    ],
    [
      'audit replay --log audit.log --webhook-config webhook.yaml --since 2026-01-31T12:00:00Z --until 2026-01-31T13:00:00Z',
      'one hour',
    ],
    ['audit replay --log audit.log --webhook-config webhook.yaml --since 7d --dry-run', 'count the records'],
  ],
  async run({ out, env, json, isHumanReadable, signal }, { options }) {
    const maxAttempts = parseIntegerOption('tries', options.tries ?? '5');
    const limits = { ...SIZE_LIMITS, truncate: options.truncate };
    using webhookClient = createReloadingWebhookClient(options['webhook-config'], () => {});
    const giveUp = new AbortController();
    const stopSignal = AbortSignal.any([signal, giveUp.signal]);
    using progress = createProgress();
    const result = {
      matching: 0,
      filtered: 0,
      sent: 0,
      refused: 0,
      too_large: 0,
      last: null as string | null,
    };
    const sendList = createEventListSender({
      format: options['webhook-format'] ?? parseFormatSetting(env.AUDIT_WEBHOOK_FORMAT),
      post: webhookClient.post,
      throttle: createThrottle(parseIntegerOption('qps', options.qps ?? '10'), BURST),
      initialBackoffMs: INITIAL_BACKOFF_MS,
      trustsEmptyList: true,
      onResponse: () => {},
      onErrorBody: (status, excerpt) => out.note(`the webhook explains its ${status}: ${excerpt}`),
      onSuccess: () => {},
      onFailure: (error: ColonnadeError, attempt: number) => {
        out.note(`try ${attempt}: ${error.message}`);
        if (attempt >= maxAttempts) giveUp.abort();
      },
    });
    const filter = await readPolicyFilter(
      options.policy ?? (env.AUDIT_WEBHOOK_POLICY_FILE || undefined),
      out.note,
    );
    let hasSkipped = false;
    const onSkipped = (skippedLines: SkippedLines) => {
      hasSkipped = true;
      out.note(describeSkippedLines(skippedLines));
    };
    const selection = {
      query: parseAuditQuery(options, Date.now()),
      range: parseSequenceRange(options),
      filter,
      onSkipped,
    };
    for await (const batch of readBatches(resolveAuditLogPath(options, env), selection, limits, result)) {
      signal.throwIfAborted();
      if (options['dry-run']) continue;
      const sendResult = await sendList(batch, stopSignal).catch((error: unknown) => {
        signal.throwIfAborted();
        const resumeHint = `the last record sent was ${result.last}: pass its time to --since to continue`;
        const reason = error instanceof Error ? error.message : String(error);
        const message = `${reason}; ${result.last === null ? 'none was sent' : resumeHint}`;
        throw new ColonnadeError('unavailable', message, { cause: error });
      });
      result.refused += sendResult.refused.length;
      result.sent += batch.length - sendResult.refused.length;
      const last = batch.at(-1);
      result.last = last === undefined ? result.last : `${last.time} ${last.auditID}`;
      progress.update(`${result.sent} records sent`);
    }
    const { range } = selection;
    const missing =
      range === undefined ? [] : await findMissingSequences(resolveAuditLogPath(options, env), range);
    for (const { from, to } of missing) out.note(`sequences ${from} to ${to} are not in the log`);
    if (json) await out.json(fromPlain(result));
    else if (isHumanReadable) {
      const { sent, ...rest } = result;
      const details = describeRecord(fromPlain(rest) as ValueObject);
      await printRecordDescription(out, {
        sentences: [`Sent ${formatQuantity(sent, 'record')}`],
        ...details,
      });
    } else
      await out.fields(Object.entries(result).map(([name, value]) => [name, String(value ?? '-')] as const));
    return result.refused + result.too_large + missing.length === 0 && !hasSkipped ? EXIT.ok : EXIT.differs;
  },
});

/** @throws ColonnadeError `misconfigured` */
function parseFormatSetting(text: string | undefined): WebhookFormat {
  const format = WEBHOOK_FORMATS.find((candidate) => candidate === (text || 'eventlist'));
  if (format !== undefined) return format;
  throw usageError(`AUDIT_WEBHOOK_FORMAT: "${text}" is not one of ${WEBHOOK_FORMATS.join(', ')}`);
}

/** @throws ColonnadeError `misconfigured` for an invalid sequence number or a reversed range */
function parseSequenceRange(
  options: Record<'from-seq' | 'to-seq', string | undefined>,
): SequenceRange | undefined {
  const parseSeqOption = (name: 'from-seq' | 'to-seq'): number | undefined => {
    const text = options[name];
    if (text === undefined) return undefined;
    if (!/^\d{1,15}$/u.test(text)) throw usageError(`--${name}: "${text}" is not a sequence number`);
    return Number(text);
  };
  const from = parseSeqOption('from-seq');
  const to = parseSeqOption('to-seq');
  if (from === undefined && to === undefined) return undefined;
  const range = { from: from ?? 0, to: to ?? Number.MAX_SAFE_INTEGER };
  if (range.from > range.to) throw usageError('--from-seq is greater than --to-seq');
  return range;
}

type RecordSelection = {
  query: ReturnType<typeof parseAuditQuery>;
  range: SequenceRange | undefined;
  filter: EventLevelFilter | undefined;
  onSkipped: (skipped: SkippedLines) => void;
};

/** Yields one batch per request. Filtered and oversized records are counted and skipped. */
async function* readBatches(
  log: string,
  { query, range, filter, onSkipped }: RecordSelection,
  limits: SizeLimits,
  counts: { matching: number; filtered: number; too_large: number },
): AsyncGenerator<ReplayItem[]> {
  let batch: ReplayItem[] = [];
  let size = 0;
  for await (const { line, event } of findEvents(log, query, { range, onSkipped })) {
    counts.matching += 1;
    const filtered = applyLevelFilter({ ok: true, event, text: line, bytes: Buffer.from(line) }, filter);
    if (filtered === undefined) {
      counts.filtered += 1;
      continue;
    }
    const bytes = truncateToLimit(filtered.bytes, filtered.event, limits);
    if (bytes === undefined) {
      counts.too_large += 1;
      continue;
    }
    if (
      batch.length >= limits.maxBatchEvents ||
      (size + bytes.length > limits.maxBatchBytes && batch.length > 0)
    ) {
      yield batch;
      batch = [];
      size = 0;
    }
    batch.push({ bytes, auditID: event.auditID, time: String(event.stageTimestamp) });
    size += bytes.length;
  }
  if (batch.length > 0) yield batch;
}
