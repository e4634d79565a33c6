import { type Auditor, buildMergeAuditRequest, MAX_PILLARENV_CHARS } from '@colonnade/audit';
import { type BridgeErrorCode, buildLookupAnnotations } from '@colonnade/contracts';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';

/** A request that was refused or failed. */
export type MergeRefusal = {
  code: BridgeErrorCode;
  reason: string;
  master: string;
  minionId: string | undefined;
  pillarenv: string | undefined;
  /** The name that a lookup asked for. */
  secret?: string | undefined;
  saltenv?: string | undefined;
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
export type RefusalRecorder = AsyncDisposable & {
  /**
   * Resolves once the refusal is stored, or counted for a later record.
   * @throws ColonnadeError `bus_unavailable`
   */
  record(refusal: MergeRefusal): Promise<void>;
  /**
   * Records the refusals that were only counted. Also runs on disposal.
   * @throws the last failure, after trying every record
   */
  flush(): Promise<void>;
};

type RefusalRecorderOptions = {
  auditor: Auditor;
  /** The rate limit: the number of records allowed in a burst, and the refill rate. */
  burst?: number;
  perSecond?: number;
  /** Called if the final flush fails during disposal. */
  onError: (error: unknown) => void;
};

/** The number of refusals that were only counted, and the first few distinct ones. */
type SuppressedRefusals = { count: number; samples: ReadonlySet<string> };
type Budget = { suppressed: SuppressedRefusals; last: MergeRefusal };

const NONE_SUPPRESSED: SuppressedRefusals = { count: 0, samples: new Set() };
/** The maximum number of distinct minion and pillarenv pairs listed in a summary record. */
const MAX_SAMPLES = 32;
const MAX_SAMPLE_CHARS = 256;

/** Masters come from the estate, so this limit should never be reached. */
const MAX_BUDGETS = 20_000;

export function createRefusalRecorder(options: RefusalRecorderOptions): RefusalRecorder {
  const { auditor, burst = 20, perSecond = 1, onError } = options;
  const budgets = new Map<string, Budget>();
  const limiter = createRateLimiter({ perSecond, burst });

  const flush = async (): Promise<void> => {
    const failures: unknown[] = [];
    for (const budget of budgets.values()) {
      const { suppressed, last } = budget;
      if (suppressed.count === 0) continue;
      budget.suppressed = NONE_SUPPRESSED;
      await writeRecord(auditor, last, suppressed).catch((error) => {
        budget.suppressed = mergeSuppressed(suppressed, budget.suppressed);
        failures.push(error);
      });
    }
    if (failures.length > 0) throw failures.at(-1);
  };

  return {
    flush,
    async record(refusal) {
      const key = getBudgetKey(refusal);
      const budget = budgets.get(key) ?? { suppressed: NONE_SUPPRESSED, last: refusal };
      budget.last = refusal;
      if (budgets.size >= MAX_BUDGETS) budgets.clear();
      budgets.set(key, budget);
      if (!limiter.take(key).allowed) {
        budget.suppressed = mergeSuppressed(budget.suppressed, {
          count: 1,
          samples: new Set([describeRequest(refusal)]),
        });
        return;
      }
      const { suppressed } = budget;
      budget.suppressed = NONE_SUPPRESSED;
      try {
        await writeRecord(auditor, refusal, suppressed);
      } catch (error) {
        budget.suppressed = mergeSuppressed(suppressed, budget.suppressed);
        throw error;
      }
    },
    [Symbol.asyncDispose]: () => flush().catch(onError),
  };
}

/** Outages have their own rate limit, so that they cannot crowd a master's denials out of the audit log. */
function getBudgetKey({ master, code }: MergeRefusal): string {
  return isDenial(code) ? `denied ${master}` : `failed ${master}`;
}

function mergeSuppressed(a: SuppressedRefusals, b: SuppressedRefusals): SuppressedRefusals {
  return { count: a.count + b.count, samples: new Set([...a.samples, ...b.samples].slice(0, MAX_SAMPLES)) };
}

/** Describes a request in one line. Minion ids and pillarenvs cannot contain control characters. */
function describeRequest({ minionId, pillarenv }: MergeRefusal): string {
  return `${minionId ?? '-'} ${pillarenv ?? '-'}`.slice(0, MAX_SAMPLE_CHARS).toWellFormed();
}

async function writeRecord(
  auditor: Auditor,
  refusal: MergeRefusal,
  suppressed: SuppressedRefusals,
): Promise<void> {
  await auditor.begin(buildMergeAuditRequest(refusal)).complete({
    code: toHttpStatus(refusal.code),
    reason: refusal.code,
    annotations: buildAnnotations(refusal, suppressed),
  });
}

/** Includes the requested pillarenv, which is not a secret and is what an auditor looks for. */
function buildAnnotations(
  { reason, pillarenv, secret, saltenv }: MergeRefusal,
  suppressed: SuppressedRefusals,
): Record<string, string> {
  return {
    'colonnade/reason': reason,
    ...(secret === undefined ? {} : buildLookupAnnotations({ name: secret, env: saltenv })),
    ...(pillarenv === undefined
      ? {}
      : { 'colonnade/pillarenv': pillarenv.slice(0, MAX_PILLARENV_CHARS).toWellFormed() }),
    ...(suppressed.count === 0
      ? {}
      : {
          'colonnade/not-recorded': String(suppressed.count),
          'colonnade/not-recorded-first': [...suppressed.samples].join('\n'),
        }),
  };
}

/** Maps a bridge error code to the equivalent HTTP status. */
function toHttpStatus(code: BridgeErrorCode): number {
  return HTTP_STATUS_BY_CODE[code];
}

const HTTP_STATUS_BY_CODE: Readonly<Record<BridgeErrorCode, number>> = {
  bad_request: 400,
  unauthorized: 401,
  forbidden: 403,
  kms_refused: 403,
  stale_inventory: 412,
  unknown_master: 404,
  unknown_minion: 404,
  unknown_secret: 404,
  too_large: 413,
  overloaded: 429,
  internal: 500,
  unavailable: 503,
  kms_unavailable: 503,
  expired: 504,
};
