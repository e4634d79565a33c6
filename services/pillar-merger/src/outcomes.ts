import {
  type BridgeErrorCode,
  type Call,
  COMPARE_EVENT,
  ColonnadeError,
  clipText,
  type estateNoteOutcomes,
  LIMITS,
  type MinionFault,
  type MinionOutcome,
  parseEnv,
  startCall,
} from '@colonnade/contracts';
import type { z } from 'zod';
import type { MergeAnswer } from './answer-merge.ts';
import type { EntryOutcome } from './bridge/handle-entry.ts';
import { toBridgeError } from './bridge/messages.ts';
import type { Outcome, Request } from './salt-box/handle-message.ts';

/** How a request ended, on either channel. `answer` is set if the merge itself succeeded. */
export type Ended = {
  master: string;
  minionId: string;
  pillarenv: string;
  /** False if the master has no accepted key for the minion. */
  register?: boolean | undefined;
  durationMs: number;
  code: 'ok' | BridgeErrorCode | 'late' | 'lost';
  error?: ColonnadeError | undefined;
  answer?: Pick<MergeAnswer, 'clock' | 'generation'> | undefined;
};

/** Keeps each minion's newest outcome until pillar-api has stored it. */
export type Outcomes = {
  note(ended: Ended): void;
  /** Sends the outcomes, unless the merger is busy and they can still wait. Call it every `SEND_EVERY_MS`. */
  sendIfDue(): Promise<void>;
  /** @throws ColonnadeError `unavailable`, in which case the unsent outcomes are kept */
  send(budgetMs?: number): Promise<void>;
};

type Deps = {
  ask(report: z.output<typeof estateNoteOutcomes.request>, call: Call): Promise<unknown>;
  onDropped(): void;
  /** Called with the number of unsent outcomes after each round, and with 0 once the earlier ones are all sent. */
  onWaiting(count: number): void;
  nowMs?: () => number;
};

export const SEND_EVERY_MS = 2000;
/** With more requests than this in a round, storing their outcomes would compete with the merges. */
const BUSY_REQUESTS = 1000;
const POSTPONED_MS = 30_000;
const BUDGET_MS = 5000;
const TEXT_CHARS = 300;

export function createOutcomes({ ask, onDropped, onWaiting, nowMs = Date.now }: Deps): Outcomes {
  const unsent = new Map<string, MinionOutcome>();
  const served = new Map<string, number>();
  /** Each master's unregistered minions since the last complete round. */
  const strangers = new Map<string, Set<string>>();
  let requests = 0;
  /** When the last complete round began. No unsent outcome is older. */
  let sentUpToMs = nowMs();

  /** A master can make up any number of IDs, which must not crowd out the outcomes of real minions. */
  function admitStranger({ master, minionId, register }: Ended): boolean {
    const ids = strangers.get(master) ?? new Set();
    if (register === false || ids.size >= LIMITS.refusedNames) return false;
    strangers.set(master, ids.add(minionId));
    return true;
  }

  async function sendPart(part: readonly [string, MinionOutcome][], budgetMs: number): Promise<void> {
    const masters = Array.from(served, ([master, at_ms]) => ({ master, at_ms }));
    await ask({ outcomes: part.map(([, outcome]) => outcome), served: masters }, startCall(budgetMs));
    // Keep whatever was replaced in the meantime.
    for (const [key, outcome] of part) if (unsent.get(key) === outcome) unsent.delete(key);
    for (const { master, at_ms } of masters) if (served.get(master) === at_ms) served.delete(master);
  }

  async function send(budgetMs = BUDGET_MS): Promise<void> {
    const beganMs = nowMs();
    // In key order, each part touches few of the store's pages.
    const all = [...unsent].sort(([a], [b]) => (a < b ? -1 : 1));
    if (all.length === 0 && served.size > 0) await sendPart([], budgetMs);
    for (let at = 0; at < all.length; at += LIMITS.pageRows)
      await sendPart(all.slice(at, at + LIMITS.pageRows), budgetMs);
    sentUpToMs = beganMs;
    strangers.clear();
    onWaiting(0);
  }

  return {
    note(ended) {
      const { master, minionId, code } = ended;
      const endedMs = nowMs();
      requests += 1;
      if (code === 'ok') served.set(master, endedMs);
      if (code === 'unknown_master' || isForTasks(ended)) return;
      if (code === 'unknown_minion' && !admitStranger(ended)) return;
      const key = `${master}/${minionId}`;
      if (unsent.size >= LIMITS.unsentOutcomes && !unsent.has(key)) return onDropped();
      // Use the time of arrival, because a merger that hung can finish after the one that took over its request.
      unsent.set(key, outcomeOf(ended, Math.floor(endedMs - ended.durationMs)));
    },
    async sendIfDue() {
      const isBusy = requests > BUSY_REQUESTS;
      requests = 0;
      const canWait =
        Math.abs(nowMs() - sentUpToMs) < POSTPONED_MS && unsent.size < 0.75 * LIMITS.unsentOutcomes;
      try {
        if (!isBusy || !canWait) await send();
      } finally {
        onWaiting(unsent.size);
      }
    },
    send,
  };
}

/** Returns a channel's events, with each request's outcome also noted in `outcomes`. */
export function notingBridge<E extends { outcome(outcome: EntryOutcome): void }>(
  events: E,
  outcomes: Outcomes,
): E {
  const outcome = (ended: EntryOutcome): void => {
    events.outcome(ended);
    if (ended.request?.event === COMPARE_EVENT) return;
    const { entry, request, code, durationMs, error, answer, wasAnswered } = ended;
    if (request === undefined || wasAnswered) return;
    // The master sends the inventory and asks again.
    if (code === 'stale_inventory') return;
    const { minion_id: minionId, pillarenv, register } = request;
    outcomes.note({ master: entry.master, minionId, pillarenv, register, durationMs, code, error, answer });
  };
  return { ...events, outcome };
}

/** Like `notingBridge`, for Salt.Box's channel. */
export function notingSaltBox<E extends { ended(request: Request, outcome: Outcome): void }>(
  events: E,
  outcomes: Outcomes,
): E {
  const ended = (request: Request, outcome: Outcome): void => {
    events.ended(request, outcome);
    const [{ master, asked, startedMs }, { code, error, answer }] = [request, outcome];
    if (asked instanceof ColonnadeError || code === 'other_merger') return;
    outcomes.note({ ...asked, master, durationMs: performance.now() - startedMs, code, error, answer });
  };
  return { ...events, ended };
}

/**
 * A request for task pillars alone says nothing about the minion's own pillar. Nor does the refusal of a pillarenv with
 * a task in it, which is routine once the task has been canceled, has expired or was deleted.
 */
function isForTasks({ pillarenv, error }: Ended): boolean {
  if (!pillarenv.includes('task:')) return false;
  const areTasks = pillarenv.split(',').map((env) => parseEnv(env.trim()).kind === 'task');
  return error?.reason === 'foreign_pillarenv' ? areTasks.includes(true) : !areTasks.includes(false);
}

function outcomeOf(ended: Ended, at_ms: number): MinionOutcome {
  const { master, minionId: id, code, answer } = ended;
  const pillarenv = clipText(ended.pillarenv, TEXT_CHARS);
  const outcome: MinionOutcome =
    code !== 'ok' || answer === undefined
      ? { master, id, at_ms, pillarenv, ...failureOf(ended) }
      : { master, id, at_ms, pillarenv, clock: answer.clock, generation: answer.generation };
  if (ended.register === false) outcome.is_keyless = true;
  return outcome;
}

const OUTAGES: ReadonlySet<BridgeErrorCode> = new Set([
  'unavailable',
  'kms_unavailable',
  'overloaded',
  'expired',
]);

function failureOf({ code: ending, error }: Ended): { fault: MinionFault; code: string; reason: string } {
  if (ending === 'lost')
    return { fault: 'passing', code: ending, reason: 'the reply could not be stored in Redis' };
  if (error === undefined)
    return { fault: 'passing', code: ending, reason: 'the master had stopped waiting for the reply' };
  const { code, message } = toBridgeError(error);
  const fault = isDataFault(error) ? 'data' : OUTAGES.has(code) ? 'passing' : 'refusal';
  return { fault, code, reason: clipText(message, TEXT_CHARS) };
}

/** True for a marker that cannot be resolved, a secret that cannot be decrypted, or a pillar that is too large. */
function isDataFault(error: ColonnadeError): boolean {
  const { code } =
    error.code === 'kms_refused' && error.cause instanceof ColonnadeError ? error.cause : error;
  return ['value_invalid', 'decrypt_failed', 'kid_unknown', 'too_large'].includes(code);
}
