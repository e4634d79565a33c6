import {
  type BridgeErrorCode,
  type CallContext,
  COMPARE_PILLAR_EVENT,
  ColonnadeError,
  clipText,
  type estateRecordRequestOutcomes,
  LIMITS,
  type MinionFailureKind,
  type MinionRequestOutcome,
  parseEnv,
  startCall,
} from '@colonnade/contracts';
import type { z } from 'zod';
import type { EntryOutcome } from './bridge/handle-entry.ts';
import { toBridgeError } from './bridge/messages.ts';
import type { MergeResult } from './handle-merge.ts';
import type { SaltBoxOutcome, SaltBoxRequest } from './salt-box/handle-message.ts';

/** How a request ended, on either channel. `answer` is set if the merge itself succeeded. */
export type CompletedRequest = {
  master: string;
  minionId: string;
  pillarenv: string;
  /** False if the master has no accepted key for the minion. */
  register?: boolean | undefined;
  durationMs: number;
  code: 'ok' | BridgeErrorCode | 'late' | 'lost';
  error?: ColonnadeError | undefined;
  answer?: Pick<MergeResult, 'clock' | 'generation'> | undefined;
};

/** Keeps each minion's newest outcome until pillar-api has stored it. */
export type OutcomeReporter = {
  record(completion: CompletedRequest): void;
  /** Sends the outcomes, unless the merger is busy and they can still wait. Call it every `OUTCOME_SEND_INTERVAL_MS`. */
  sendIfDue(): Promise<void>;
  /** @throws ColonnadeError `unavailable`, in which case the unsent outcomes are kept */
  send(budgetMs?: number): Promise<void>;
};

type Deps = {
  sendReport(
    report: z.output<typeof estateRecordRequestOutcomes.request>,
    call: CallContext,
  ): Promise<unknown>;
  onDropped(): void;
  /** Called with the number of unsent outcomes after each round, and with 0 once the earlier ones are all sent. */
  onWaiting(count: number): void;
  nowMs?: () => number;
};

export const OUTCOME_SEND_INTERVAL_MS = 2000;
/** With more requests than this in a round, storing their outcomes would compete with the merges. */
const BUSY_REQUESTS = 1000;
const MAX_POSTPONE_MS = 30_000;
const SEND_TIMEOUT_MS = 5000;
const MAX_TEXT_CHARS = 300;

export function createOutcomeReporter({
  sendReport,
  onDropped,
  onWaiting,
  nowMs = Date.now,
}: Deps): OutcomeReporter {
  const unsent = new Map<string, MinionRequestOutcome>();
  const lastServedMs = new Map<string, number>();
  /** Each master's unregistered minions since the last complete round. */
  const unknownMinions = new Map<string, Set<string>>();
  let requestCount = 0;
  /** When the last complete round began. No unsent outcome is older. */
  let sentUpToMs = nowMs();

  /** A master can make up any number of IDs, which must not crowd out the outcomes of real minions. */
  function admitUnknownMinion({ master, minionId, register }: CompletedRequest): boolean {
    const ids = unknownMinions.get(master) ?? new Set();
    if (register === false || ids.size >= LIMITS.refusedNames) return false;
    unknownMinions.set(master, ids.add(minionId));
    return true;
  }

  async function sendBatch(
    batch: readonly [string, MinionRequestOutcome][],
    budgetMs: number,
  ): Promise<void> {
    const masters = Array.from(lastServedMs, ([master, at_ms]) => ({ master, at_ms }));
    await sendReport({ outcomes: batch.map(([, outcome]) => outcome), served: masters }, startCall(budgetMs));
    // Keep whatever was replaced in the meantime.
    for (const [key, outcome] of batch) if (unsent.get(key) === outcome) unsent.delete(key);
    for (const { master, at_ms } of masters)
      if (lastServedMs.get(master) === at_ms) lastServedMs.delete(master);
  }

  async function send(budgetMs = SEND_TIMEOUT_MS): Promise<void> {
    const startedMs = nowMs();
    // In key order, each batch touches few of the store's pages.
    const entries = [...unsent].sort(([a], [b]) => (a < b ? -1 : 1));
    if (entries.length === 0 && lastServedMs.size > 0) await sendBatch([], budgetMs);
    for (let offset = 0; offset < entries.length; offset += LIMITS.pageRows)
      await sendBatch(entries.slice(offset, offset + LIMITS.pageRows), budgetMs);
    sentUpToMs = startedMs;
    unknownMinions.clear();
    onWaiting(0);
  }

  return {
    record(completion) {
      const { master, minionId, code } = completion;
      const endedMs = nowMs();
      requestCount += 1;
      if (code === 'ok') lastServedMs.set(master, endedMs);
      if (code === 'unknown_master' || isTaskRequest(completion)) return;
      if (code === 'unknown_minion' && !admitUnknownMinion(completion)) return;
      const key = `${master}/${minionId}`;
      if (unsent.size >= LIMITS.unsentOutcomes && !unsent.has(key)) return onDropped();
      // Use the time of arrival, because a merger that hung can finish after the one that took over its request.
      unsent.set(key, toMinionOutcome(completion, Math.floor(endedMs - completion.durationMs)));
    },
    async sendIfDue() {
      const isBusy = requestCount > BUSY_REQUESTS;
      requestCount = 0;
      const canWait =
        Math.abs(nowMs() - sentUpToMs) < MAX_POSTPONE_MS && unsent.size < 0.75 * LIMITS.unsentOutcomes;
      try {
        if (!isBusy || !canWait) await send();
      } finally {
        onWaiting(unsent.size);
      }
    },
    send,
  };
}

/** Returns a channel's telemetry, with each request's outcome also recorded in `outcomes`. */
export function withBridgeOutcomeRecording<E extends { outcome(outcome: EntryOutcome): void }>(
  telemetry: E,
  outcomes: OutcomeReporter,
): E {
  const outcome = (entryOutcome: EntryOutcome): void => {
    telemetry.outcome(entryOutcome);
    if (entryOutcome.request?.event === COMPARE_PILLAR_EVENT) return;
    const { entry, request, code, durationMs, error, answer, wasAnswered } = entryOutcome;
    if (request === undefined || wasAnswered) return;
    // One secret says nothing about the rest of the minion's pillar.
    if (code === 'ok' && request.secret !== undefined) return;
    // The master sends the inventory and asks again.
    if (code === 'stale_inventory' && request.grains === undefined) return;
    const { minion_id: minionId, pillarenv, register } = request;
    outcomes.record({ master: entry.master, minionId, pillarenv, register, durationMs, code, error, answer });
  };
  return { ...telemetry, outcome };
}

/** Like `withBridgeOutcomeRecording`, for Salt.Box's channel. */
export function withSaltBoxOutcomeRecording<
  E extends { ended(request: SaltBoxRequest, outcome: SaltBoxOutcome): void },
>(telemetry: E, outcomes: OutcomeReporter): E {
  const ended = (request: SaltBoxRequest, outcome: SaltBoxOutcome): void => {
    telemetry.ended(request, outcome);
    const { master, asked, startedMs } = request;
    const { code, error, answer } = outcome;
    if (asked instanceof ColonnadeError || code === 'other_merger') return;
    outcomes.record({ ...asked, master, durationMs: performance.now() - startedMs, code, error, answer });
  };
  return { ...telemetry, ended };
}

/**
 * A request for task pillars alone says nothing about the minion's own pillar. Nor does the refusal of a pillarenv with
 * a task in it, which is routine once the task has been canceled, has expired or was deleted.
 */
function isTaskRequest({ pillarenv, error }: CompletedRequest): boolean {
  if (!pillarenv.includes('task:')) return false;
  const areTasks = pillarenv.split(',').map((env) => parseEnv(env.trim()).kind === 'task');
  return error?.reason === 'foreign_pillarenv' ? areTasks.includes(true) : !areTasks.includes(false);
}

function toMinionOutcome(completion: CompletedRequest, at_ms: number): MinionRequestOutcome {
  const { master, minionId: id, code, answer } = completion;
  const pillarenv = clipText(completion.pillarenv, MAX_TEXT_CHARS);
  const outcome: MinionRequestOutcome =
    code !== 'ok' || answer === undefined
      ? { master, id, at_ms, pillarenv, ...classifyFailure(completion) }
      : { master, id, at_ms, pillarenv, clock: answer.clock, generation: answer.generation };
  if (completion.register === false) outcome.is_keyless = true;
  return outcome;
}

const OUTAGE_CODES: ReadonlySet<BridgeErrorCode> = new Set([
  'unavailable',
  'kms_unavailable',
  'overloaded',
  'expired',
]);

function classifyFailure({ code: outcomeCode, error }: CompletedRequest): {
  fault: MinionFailureKind;
  code: string;
  reason: string;
} {
  if (outcomeCode === 'lost')
    return { fault: 'passing', code: outcomeCode, reason: 'the reply could not be stored in Redis' };
  if (error === undefined)
    return { fault: 'passing', code: outcomeCode, reason: 'the master had stopped waiting for the reply' };
  const { code, message } = toBridgeError(error);
  const fault = isDataError(error) ? 'data' : OUTAGE_CODES.has(code) ? 'passing' : 'refusal';
  return { fault, code, reason: clipText(message, MAX_TEXT_CHARS) };
}

/** True for a marker that cannot be resolved, a secret that cannot be decrypted, or a pillar that is too large. */
function isDataError(error: ColonnadeError): boolean {
  const { code } =
    error.code === 'kms_refused' && error.cause instanceof ColonnadeError ? error.cause : error;
  return ['value_invalid', 'decrypt_failed', 'kid_unknown', 'too_large'].includes(code);
}
