import { type Auditor, MAX_PILLARENV_CHARS, mergeRequest } from '@colonnade/audit';
import type { BridgeErrorCode } from '@colonnade/contracts';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';

/** A request that was refused or failed. */
export type Refusal = {
  code: BridgeErrorCode;
  reason: string;
  master: string;
  minionId: string | undefined;
  pillarenv: string | undefined;
  /** When this merger received the request, in milliseconds since the epoch. Absent if no request was read. */
  receivedAtMs?: number;
};

/** Whether a request was denied. A denial is recorded before it is answered. */
export function isDenial(code: BridgeErrorCode): boolean {
  return code === 'unauthorized' || code === 'forbidden' || code === 'overloaded';
}

/**
 * Audits refusals at a limited rate per master and only counts the excess, so that a master cannot flood the stream.
 */
export type Refusals = AsyncDisposable & {
  /**
   * Resolves once the refusal is stored, or counted for a later record.
   * @throws ColonnadeError `bus_unavailable`
   */
  record(refusal: Refusal): Promise<void>;
  /**
   * Records the refusals that were only counted. Also runs on disposal.
   * @throws the last failure, after trying every record
   */
  flush(): Promise<void>;
};

type RefusalsOptions = {
  auditor: Auditor;
  /** The rate limit: the number of records allowed in a burst, and the refill rate. */
  burst?: number;
  perSecond?: number;
  /** Called if the final flush fails during disposal. */
  onFault: (thrown: unknown) => void;
};

/** The number of refusals that were only counted, and the first few distinct ones. */
type Missed = { count: number; what: ReadonlySet<string> };
type Budget = { missed: Missed; last: Refusal };

const NONE: Missed = { count: 0, what: new Set() };
/** The maximum number of distinct minion and pillarenv pairs listed in a summary record. */
const MAX_TOLD = 32;
const MAX_TOLD_CHARS = 256;

/** Masters come from the estate, so this limit should never be reached. */
const MAX_BUDGETS = 20_000;

export function createRefusals(options: RefusalsOptions): Refusals {
  const { auditor, burst = 20, perSecond = 1, onFault } = options;
  const budgets = new Map<string, Budget>();
  const limiter = createRateLimiter({ perSecond, burst });

  const flush = async (): Promise<void> => {
    const failures: unknown[] = [];
    for (const budget of budgets.values()) {
      const { missed, last } = budget;
      if (missed.count === 0) continue;
      budget.missed = NONE;
      await write(auditor, last, missed).catch((thrown) => {
        budget.missed = sum(missed, budget.missed);
        failures.push(thrown);
      });
    }
    if (failures.length > 0) throw failures.at(-1);
  };

  return {
    flush,
    async record(refusal) {
      const key = budgetKey(refusal);
      const budget = budgets.get(key) ?? { missed: NONE, last: refusal };
      budget.last = refusal;
      if (budgets.size >= MAX_BUDGETS) budgets.clear();
      budgets.set(key, budget);
      if (!limiter.take(key).allowed) {
        budget.missed = sum(budget.missed, { count: 1, what: new Set([tellOf(refusal)]) });
        return;
      }
      const { missed } = budget;
      budget.missed = NONE;
      try {
        await write(auditor, refusal, missed);
      } catch (thrown) {
        budget.missed = sum(missed, budget.missed);
        throw thrown;
      }
    },
    [Symbol.asyncDispose]: () => flush().catch(onFault),
  };
}

/** Outages have their own rate limit, so that they cannot crowd a master's denials out of the audit log. */
function budgetKey({ master, code }: Refusal): string {
  return isDenial(code) ? `denied ${master}` : `failed ${master}`;
}

function sum(a: Missed, b: Missed): Missed {
  return { count: a.count + b.count, what: new Set([...a.what, ...b.what].slice(0, MAX_TOLD)) };
}

/** Describes a request in one line. Minion ids and pillarenvs cannot contain control characters. */
function tellOf({ minionId, pillarenv }: Refusal): string {
  return `${minionId ?? '-'} ${pillarenv ?? '-'}`.slice(0, MAX_TOLD_CHARS).toWellFormed();
}

async function write(auditor: Auditor, refusal: Refusal, missed: Missed): Promise<void> {
  await auditor.begin(mergeRequest(refusal)).complete({
    code: statusOf(refusal.code),
    reason: refusal.code,
    annotations: annotationsOf(refusal, missed),
  });
}

/** Includes the requested pillarenv, which is not a secret and is what an auditor looks for. */
function annotationsOf({ reason, pillarenv }: Refusal, missed: Missed): Record<string, string> {
  return {
    'colonnade/reason': reason,
    ...(pillarenv === undefined
      ? {}
      : { 'colonnade/pillarenv': pillarenv.slice(0, MAX_PILLARENV_CHARS).toWellFormed() }),
    ...(missed.count === 0
      ? {}
      : {
          'colonnade/not-recorded': String(missed.count),
          'colonnade/not-recorded-first': [...missed.what].join('\n'),
        }),
  };
}

/** Maps a bridge error code to the equivalent HTTP status. */
function statusOf(code: BridgeErrorCode): number {
  return STATUS[code];
}

const STATUS: Readonly<Record<BridgeErrorCode, number>> = {
  bad_request: 400,
  unauthorized: 401,
  forbidden: 403,
  kms_refused: 403,
  stale_inventory: 412,
  unknown_master: 404,
  unknown_minion: 404,
  too_large: 413,
  overloaded: 429,
  internal: 500,
  unavailable: 503,
  kms_unavailable: 503,
  expired: 504,
};
