import { toEpochMs } from '@colonnade/audit';
import {
  BRIDGE_STATUS_EVENT,
  type BridgeErrorCode,
  type BridgeRequest,
  type BridgeStatus,
  COMPARE_PILLAR_EVENT,
  ColonnadeError,
  startCall,
  toColonnadeError,
} from '@colonnade/contracts';
import { SEALED_REPLY_OVERHEAD } from '@colonnade/contracts/bridge-seal';
import { withTimeout } from '@colonnade/service-kit';
import { withSpan } from '@colonnade/service-kit/spans';
import type { Reservation } from '../byte-budget.ts';
import type { MergeResult } from '../handle-merge.ts';
import {
  auditRefusal,
  createMergeTimeoutError,
  type MergeHandler,
  TIMEOUT_MARGIN_MS,
} from '../merge-handler.ts';
import { handleMasterStatus, type MasterStatusDeps } from './handle-status.ts';
import {
  type BridgeEntry,
  findClockSkewError,
  getEntryTimeMs,
  getRequestTtlMs,
  parseRequest,
  requireRequestBytes,
  serializeErrorReply,
  serializeSuccessReply,
  toBridgeError,
} from './messages.ts';
import type { StoredReply } from './replies.ts';
import type { OpenedRequest, SealOpener } from './seals.ts';

/** The outcome of one entry. `lost` means that the reply was not stored, although another merger may still answer. */
export type EntryOutcome = {
  entry: BridgeEntry;
  code: 'ok' | BridgeErrorCode | 'late' | 'lost';
  durationMs: number;
  error: ColonnadeError | undefined;
  /** Absent if the entry could not be read. */
  request?: BridgeRequest | undefined;
  answer?: MergeResult | undefined;
  /** Set for a `late` entry that this merger took over, if its first merger answered after all. */
  wasAnswered?: boolean;
};

export type HandleEntryDeps = MergeHandler &
  MasterStatusDeps & {
    openSeal: SealOpener;
    onOutcome: (outcome: EntryOutcome) => void;
  };

/** After this many deliveries, the next merger treats a request as poison and answers `internal`. */
export const MAX_DELIVERIES = 2;
/** Time held back from a request's deadline, so that a timeout error can still reach the master. */
const ERROR_MARGIN_MS = 50;
const KEEP_SLACK_MS = 250;

/** Answers one entry, making exactly one attempt to store a reply. Never throws. */
export async function handleEntry(entry: BridgeEntry, deps: HandleEntryDeps): Promise<void> {
  const startedMs = performance.now();
  const parsed = await readEntry(entry, deps.openSeal);
  if ('status' in parsed) return await handleMasterStatus(entry, parsed, deps);
  const receivedAtMs = toEpochMs(startedMs);
  const attributes = {
    'colonnade.master': entry.master,
    'colonnade.minion': parsed.request?.minion_id,
    'colonnade.redis.wait_ms': deps.nowMs() - getEntryTimeMs(entry.id),
  };
  await withSpan(
    'merge',
    { kind: 'server', traceparent: parsed.request?.traceparent, attributes },
    async () => {
      const outcome = await sendReply(entry, parsed, receivedAtMs, deps);
      deps.onOutcome({
        ...outcome,
        entry,
        durationMs: performance.now() - startedMs,
        request: parsed.request,
      });
      return outcome.code;
    },
    (code) => (code === 'ok' ? undefined : code),
  );
}

/** An entry's request if it is readable, and any reason to refuse it. `seal` encrypts a sealed request's reply. */
type ParsedEntry = { request?: BridgeRequest; failure?: unknown; seal: OpenedRequest['seal'] };

async function readEntry(
  entry: BridgeEntry,
  openSeal: SealOpener,
): Promise<ParsedEntry | { status: BridgeStatus; seal: OpenedRequest['seal'] }> {
  let opened: OpenedRequest | undefined;
  try {
    // Decrypt first, because a master that seals its requests doesn't trust a plain refusal.
    opened = await openSeal(entry.master, requireRequestBytes(entry));
    if (entry.deliveries > MAX_DELIVERIES)
      throw new ColonnadeError('internal', 'the request was abandoned after two deliveries');
    const request = parseRequest(entry, opened.json);
    const { seal } = opened;
    if (request.event === BRIDGE_STATUS_EVENT) return { status: request, seal };
    return { request, seal, failure: seal && findClockSkewError(request) };
  } catch (error) {
    return { failure: error, seal: opened?.seal };
  }
}

async function sendReply(
  entry: BridgeEntry,
  { request, failure, seal }: ParsedEntry,
  receivedAtMs: number,
  deps: HandleEntryDeps,
): Promise<Pick<EntryOutcome, 'code' | 'error' | 'answer' | 'wasAnswered'>> {
  using reservation = deps.budget.open();
  let answer: MergeResult | undefined;
  const attempt = async (): Promise<string> => {
    if (request === undefined || failure !== undefined) throw failure;
    answer = await mergeBeforeDeadline(entry, request, receivedAtMs, reservation, deps);
    const text = serializeSuccessReply(entry.id, answer, seal === undefined ? 0 : SEALED_REPLY_OVERHEAD);
    reservation.adjust(text.length);
    return text;
  };
  let error: ColonnadeError | undefined;
  try {
    const text = await attempt().catch(async (cause) => {
      const { minion_id: minionId, pillarenv, secret, saltenv } = request ?? {};
      const context = {
        master: entry.master,
        minionId,
        pillarenv,
        receivedAtMs,
        ...(secret && { secret, saltenv }),
      };
      error = await auditRefusal(toColonnadeError(cause), context, deps);
      return serializeErrorReply(entry.id, error);
    });
    const stored = await withSpan('redis reply', { kind: 'client' }, () =>
      deps.storeReply({ ...computeReplyTimes(entry, request, deps), text: seal?.(text) ?? text }),
    );
    if (!stored) {
      const isInTime = getRemainingMs(entry, getRequestTtlMs(request), deps.nowMs()) > 0;
      return { code: 'late', error, wasAnswered: entry.deliveries > 1 && isInTime };
    }
    return { code: error === undefined ? 'ok' : toBridgeError(error).code, error, answer };
  } catch (error) {
    return { code: 'lost', error: toColonnadeError(error) };
  }
}

async function mergeBeforeDeadline(
  entry: BridgeEntry,
  request: BridgeRequest,
  receivedAtMs: number,
  reservation: Reservation,
  deps: HandleEntryDeps,
): Promise<MergeResult> {
  const remainingMs = getRemainingMs(entry, getRequestTtlMs(request), deps.nowMs());
  if (remainingMs <= 0) throw new ColonnadeError('expired', "the request's deadline has passed");
  const budgetMs = Math.max(remainingMs / 2, remainingMs - ERROR_MARGIN_MS - TIMEOUT_MARGIN_MS);
  const { token, master, minion_id: minionId, pillarenv, register, inventory, grains } = request;
  const options = {
    secret: request.secret,
    saltenv: request.saltenv,
    expectedSecrets: request.expected_secrets,
    probeSecrets: request.probe_secrets,
    requireAccepted: request.require_accepted,
  };
  const isProbe = request.event === COMPARE_PILLAR_EVENT;
  const call = startCall(budgetMs);
  return await withTimeout(
    deps.merge(
      { token, master, minionId, pillarenv, register, inventory, grains, isProbe, receivedAtMs, ...options },
      call,
      reservation,
    ),
    budgetMs + TIMEOUT_MARGIN_MS,
    createMergeTimeoutError,
  );
}

/**
 * Returns the milliseconds left to answer an entry, capped at its ttl. The cap is needed because the timestamp in an id
 * can be in the future, either because a master chose it or because Redis's clock was set back.
 */
function getRemainingMs(entry: BridgeEntry, ttlMs: number, nowMs: number): number {
  return Math.min(ttlMs, getEntryTimeMs(entry.id) + ttlMs - nowMs);
}

/** Computes a reply's time limits, so that it is kept only while the master may be waiting for it. */
function computeReplyTimes(
  entry: BridgeEntry,
  request: BridgeRequest | undefined,
  deps: HandleEntryDeps,
): Omit<StoredReply, 'text'> {
  const ttlMs = getRequestTtlMs(request);
  const remainingMs = getEntryTimeMs(entry.id) + ttlMs - deps.nowMs();
  const keepMs = Math.ceil(Math.min(Math.max(remainingMs, 0), ttlMs) + KEEP_SLACK_MS);
  return { master: entry.master, entryId: entry.id, ttlMs, keepMs };
}
