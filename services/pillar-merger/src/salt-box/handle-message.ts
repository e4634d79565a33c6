import { toEpochMs } from '@colonnade/audit';
import { type BridgeErrorCode, ColonnadeError, startCall, toColonnadeError } from '@colonnade/contracts';
import { pause, withTimeout } from '@colonnade/service-kit';
import { withSpan } from '@colonnade/service-kit/spans';
import { toBridgeError } from '../bridge/messages.ts';
import type { Reservation } from '../byte-budget.ts';
import type { MergeResult } from '../handle-merge.ts';
import {
  auditRefusal,
  createMergeTimeoutError,
  type MergeHandler,
  TIMEOUT_MARGIN_MS,
} from '../merge-handler.ts';
import type { RequestClaimStore } from './claims.ts';
import { formatErrorReply, formatSuccessReply, type SaltBoxMessage } from './messages.ts';
import type { Semaphore } from './semaphore.ts';

/** A message, with its master's token and its arrival time from `performance.now()`. */
export type SaltBoxRequest = SaltBoxMessage & { token: string; startedMs: number };

/**
 * A request's outcome on this merger. `late` means that the master had stopped waiting, and `lost` that Redis failed.
 */
export type SaltBoxOutcome = {
  code: 'ok' | BridgeErrorCode | 'other_merger' | 'late' | 'lost';
  error?: ColonnadeError | undefined;
  answer?: MergeResult | undefined;
};

export type MessageDeps = MergeHandler & {
  claims: RequestClaimStore;
  slots: Semaphore;
  /** The reply channels of the requests that this merger is handling. A job renews their claims. */
  claimed: Set<string>;
  /** How often to check on a request that another merger holds. */
  pollIntervalMs: number;
  onTakenOver(request: SaltBoxRequest): void;
};

/** Salt.Box's master waits three seconds and doesn't retry, so this leaves half a second for the round trip. */
const BUDGET_MS = 2500;
/** A request that can't get a slot within this time is refused, while the master is still listening. */
const QUEUE_TIMEOUT_MS = 2000;

/** Answers a request, or watches it until another merger has answered. Never throws. */
export async function handleMessage(request: SaltBoxRequest, deps: MessageDeps): Promise<SaltBoxOutcome> {
  const ageMs = () => performance.now() - request.startedMs;
  try {
    for (let wasHeld = false; ageMs() < BUDGET_MS; wasHeld = true) {
      // Take a slot before claiming, so that a busy merger leaves the request to an idle one.
      const hasSlot = await deps.slots.acquire(QUEUE_TIMEOUT_MS - ageMs());
      try {
        const claim = await deps.claims.claim(request.replyTo);
        if (claim === 'answered') break;
        if (claim === 'mine') {
          if (wasHeld) deps.onTakenOver(request);
          return await replyInSpan(request, hasSlot, deps);
        }
      } finally {
        if (hasSlot) deps.slots.release();
      }
      await pause(deps.pollIntervalMs, undefined);
    }
    return { code: 'other_merger' };
  } catch (error) {
    return { code: 'lost', error: toColonnadeError(error) };
  }
}

async function replyInSpan(
  request: SaltBoxRequest,
  hasSlot: boolean,
  deps: MessageDeps,
): Promise<SaltBoxOutcome> {
  const attributes = {
    'colonnade.master': request.master,
    'colonnade.minion': getValidQuery(request)?.minionId,
  };
  deps.claimed.add(request.replyTo);
  try {
    return await withSpan(
      'merge',
      { kind: 'server', attributes },
      () => reply(request, hasSlot, deps),
      ({ code }) => (code === 'ok' ? undefined : code),
    );
  } finally {
    deps.claimed.delete(request.replyTo);
  }
}

async function reply(request: SaltBoxRequest, hasSlot: boolean, deps: MessageDeps): Promise<SaltBoxOutcome> {
  const receivedAtMs = toEpochMs(request.startedMs);
  using reservation = deps.budget.open();
  let error: ColonnadeError | undefined;
  const { text, answer } = await merge(request, hasSlot, receivedAtMs, reservation, deps).catch(
    async (cause) => {
      const { minionId, pillarenv } = getValidQuery(request) ?? {};
      const refusal = { master: request.master, minionId, pillarenv, receivedAtMs };
      error = await auditRefusal(toColonnadeError(cause), refusal, deps);
      return { text: formatErrorReply(request, error), answer: undefined };
    },
  );
  const publishResult = await deps.claims.publish(request.replyTo, text);
  if (publishResult === 'answered') return { code: 'other_merger' };
  if (publishResult === 'unheard') return { code: 'late', error };
  return { code: error === undefined ? 'ok' : toBridgeError(error).code, error, answer };
}

async function merge(
  request: SaltBoxRequest,
  hasSlot: boolean,
  receivedAtMs: number,
  reservation: Reservation,
  deps: MessageDeps,
) {
  const { asked, token, master, startedMs } = request;
  if (asked instanceof ColonnadeError) throw asked;
  if (!hasSlot)
    throw new ColonnadeError('overloaded', 'the mergers are busy: add one, or raise MERGER_CONCURRENCY');
  const remainingMs = startedMs + BUDGET_MS - performance.now();
  if (remainingMs <= 0) throw new ColonnadeError('expired', "the request's deadline has passed");
  // Don't register the minion, because the request doesn't say whether the master has accepted its key.
  const mergeRequest = { ...asked, token, master, register: false, receivedAtMs };
  const answer = await withTimeout(
    deps.merge(mergeRequest, startCall(remainingMs), reservation),
    remainingMs + TIMEOUT_MARGIN_MS,
    createMergeTimeoutError,
  );
  const text = formatSuccessReply(request, answer);
  reservation.adjust(text.length);
  return { text, answer };
}

function getValidQuery({ asked }: SaltBoxMessage) {
  return asked instanceof ColonnadeError ? undefined : asked;
}
