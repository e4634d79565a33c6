import { ColonnadeError } from '@colonnade/contracts';
import { HOOK_PROBLEM } from '@colonnade/health';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { PlannedRun } from '../plan-run.ts';
import { type ProcessIdentity, readProcessStartTime } from '../run/process.ts';
import {
  getOutputTail,
  type HookResult,
  OUTPUT_TAIL_CHARS,
  type RunLedger,
  type RunResult,
} from '../run/run-hooks.ts';
import { type Database, type FencedWrite, openDatabase } from './database.ts';
import { createEventRetryQueue, type EventRetryQueue } from './event-retries.ts';
import { createFailoverPolicyStore, type HistoryCopyLink } from './failover-policy-store.ts';
import { createGenerationStore, type GenerationStore } from './generation-store.ts';
import { createHistoryReplicationStore, type HistoryReplicationStore } from './history-rows.ts';
import { createReplicaLineageStore, type ReplicaLineageStore } from './lineage.ts';

export type RunIdentity = {
  id: string;
  event: string;
  subject: string;
  eventId?: string | undefined;
  pillarName?: string | undefined;
};

/** A run as it appears in the history. It has no status while it is in progress. */
export type RunRecord = RunIdentity & {
  /** The run's position in the history, in start order. */
  place: number;
  begunMs: number;
  endedMs: number | undefined;
  status: RunResult['status'] | undefined;
  fault: string | undefined;
  results: readonly HookResultSummary[];
  /** Hooks that were skipped because an earlier hook stopped the run. */
  notRun: readonly string[];
  /** Whether the run failed, and its plan was kept. */
  canRetry: boolean;
};
/** `search` is a substring of the subject, the event's ID, the pillar's name or a hook's name. */
export type RunFilter = Partial<Record<'event' | 'status' | 'search', string | undefined>>;
/** `said` is the end of the hook's output, and is empty if the hook succeeded. */
export type HookResultSummary = Pick<HookResult, 'hook' | 'status' | 'reason' | 'durationMs' | 'slow'> & {
  said: string;
  /** The end of the standard output, unless `said` is the same. */
  stdout?: string;
};
type SummaryRow = Omit<HookResultSummary, 'said' | 'slow' | 'stdout'> & { slow: number | null } & Pick<
    HookResult,
    'stdout' | 'stderr'
  >;

/** Hook output can be large, so read only this many characters from its end, with some slack for whitespace. */
const READ_TAIL_CHARS = 4 * OUTPUT_TAIL_CHARS;

/**
 * Finds the newest run that is either a subject's last and a failure, or that clears every failure before it, as a
 * successful manual run or generation does.
 */
const DECISIVE_RUN_SQL = `
  SELECT max(rowid) AS place, *, subject GLOB '/hooks/*' OR event GLOB 'policy-generation-*' AS clears_all FROM runs
  WHERE event = ?1 AND begun_ms > ?2 AND status IS NOT NULL
    AND (clears_all OR subject IN (SELECT subject FROM runs WHERE event = ?1 AND begun_ms > ?2 AND status = 'error'))
  GROUP BY subject HAVING status = 'error' OR clears_all ORDER BY place DESC LIMIT 1`;

/** Finds the newest failure that can be repeated and is its subject's last run. A manual run doesn't clear these. */
const RETRYABLE_RUN_SQL = `
  SELECT max(rowid) AS place, * FROM runs
  WHERE event = ?1 AND begun_ms > ?2 AND status IS NOT NULL
    AND subject IN (SELECT subject FROM runs WHERE event = ?1 AND begun_ms > ?2 AND plan IS NOT NULL)
  GROUP BY subject HAVING plan IS NOT NULL ORDER BY place DESC LIMIT 1`;

/** A search blocks the runner's thread, so one request examines only this many runs. */
const SEARCH_SLICE_RUNS = 20_000;
const SEARCH_SQL = `
  SELECT rowid AS place, * FROM runs
  WHERE rowid < ?1 AND rowid >= ?2 AND (?3 IS NULL OR event = ?3) AND (?4 IS NULL OR status = ?4)
    AND (?5 IS NULL OR instr(lower(subject), lower(?5)) OR instr(lower(event_id), lower(?5))
      OR instr(lower(pillar_name), lower(?5))
      OR EXISTS (SELECT 1 FROM results WHERE run = runs.id AND instr(lower(hook), lower(?5))))
  ORDER BY rowid DESC LIMIT ?6`;

/** Stores past and current runs. Only the leader can write: once another runner takes over, every write is rejected. */
export type RunStore = Disposable & {
  generations: GenerationStore;
  retries: EventRetryQueue;
  rows: HistoryReplicationStore;
  lineage: ReplicaLineageStore;
  /** Connects the store to its copy in NATS. */
  attach(link: HistoryCopyLink): void;
  /**
   * Resolves once all changes so far have been copied, or immediately if there is no copy.
   * @throws ColonnadeError `unavailable`
   */
  waitUntilCopied(): Promise<void>;
  /** Returns the ledger for a run's hooks. Nothing is stored until a hook runs. */
  ledger(run: RunIdentity): RunLedger;
  /**
   * @param plan kept if the run failed, so that it can be repeated
   * @throws ColonnadeError `conflict` if another runner is now the leader
   */
  end(
    run: RunIdentity,
    result: Pick<RunResult, 'status' | 'notRun'> & { fault: string | undefined },
    plan?: PlannedRun,
  ): void;
  /** Returns the plan of a run that can be repeated. */
  findPlan(id: string): PlannedRun | undefined;
  /** Like `history`, but examines only a slice of the runs. `rest` is the `before` of the next slice. */
  search(filter: RunFilter, limit: number, before?: number): { rows: readonly RunRecord[]; rest?: number };
  findFinished(id: string): RunRecord | undefined;
  /** Returns runs newest first, optionally only those whose `place` is less than `before`. */
  history(limit: number, event?: string, before?: number): readonly RunRecord[];
  /** Returns the event's latest failure of the past day that no success has cleared, if there is one. */
  findUnresolved(event: string): readonly RunRecord[];
  /** Returns the processes of hooks whose exit was never recorded. */
  listRunningProcesses(): readonly ProcessIdentity[];
  pruneBefore(ms: number): void;
};

type RunRow = {
  place: number;
  id: string;
  event: string;
  subject: string;
  event_id: string | null;
  begun_ms: number;
  ended_ms: number | null;
  status: RunResult['status'] | null;
  fault: string | null;
  not_run: string;
  plan: string | null;
};
type ResultRow = { hook: string; result: string | null };

export type RunStoreOptions = {
  nowMs?: () => number;
  dateGuard?: DateGuard;
  /** Checks the file system to see whether this process is still the leader. Called before each write. */
  isHeld?: () => boolean;
  /** Called whenever a write is rejected because another runner is the leader. */
  onLost?: () => void;
};

/**
 * Opens the database and becomes its leader, which blocks all further writes by the previous leader.
 * @throws ColonnadeError `unavailable`, `misconfigured`
 */
export function openRunStore(file: string, options: RunStoreOptions = {}): RunStore {
  const { nowMs = Date.now, isHeld = () => true, onLost = () => {} } = options;
  const { dateGuard = { trustedNowMs: nowMs } } = options;
  const db = openDatabase(file);
  const fence = db.transaction(
    () => db.get<{ fence: number }>('UPDATE leader SET fence = fence + 1 RETURNING fence')?.fence,
  );
  const write: FencedWrite = (work, durability) =>
    db.transaction(() => {
      const currentFence = db.get<{ fence: number }>('SELECT fence FROM leader')?.fence;
      if (currentFence !== fence || !isHeld()) {
        onLost();
        throw new ColonnadeError('conflict', 'another hook-runner is the leader now');
      }
      work();
    }, durability);
  let link: HistoryCopyLink | undefined;
  /** The events that are known to have no unresolved failure, which spares a search through a day of runs. */
  const healthyEvents = new Set<string>();
  const shared = createFailoverPolicyStore(db, write, () => link);
  const insertRun = ({ id, event, subject, eventId, pillarName }: RunIdentity) =>
    db.run(
      'INSERT OR IGNORE INTO runs (id, event, subject, event_id, pillar_name, begun_ms) VALUES (?, ?, ?, ?, ?, ?)',
      id,
      event,
      subject,
      eventId ?? null,
      pillarName ?? null,
      nowMs(),
    );
  const saveResult = (run: RunIdentity, hook: string, result: HookResult | undefined) => {
    insertRun(run);
    db.run(
      `INSERT INTO results (run, hook, position, result) VALUES (?1, ?2,
         (SELECT count(*) FROM results WHERE run = ?1), ?3)
       ON CONFLICT (run, hook) DO UPDATE SET result = excluded.result, pid = NULL, pid_birth = NULL`,
      run.id,
      hook,
      result === undefined ? null : JSON.stringify(result),
    );
  };
  const readResults = (id: string) =>
    db.all<ResultRow>('SELECT hook, result FROM results WHERE run = ? ORDER BY position', id);
  const readSummaries = (id: string) =>
    db
      .all<SummaryRow>(
        `SELECT hook, result ->> '$.status' AS status, result ->> '$.reason' AS reason,
           result ->> '$.durationMs' AS durationMs, result ->> '$.slow' AS slow, substr(result ->> '$.stdout', -?2) AS stdout,
           substr(result ->> '$.stderr', -?2) AS stderr
         FROM results WHERE run = ?1 AND result IS NOT NULL ORDER BY position`,
        id,
        READ_TAIL_CHARS,
      )
      .map(({ stdout, stderr, slow, ...outcome }): HookResultSummary => {
        const outputTail =
          outcome.status === 'ok' ? '' : getOutputTail({ stdout, stderr }, OUTPUT_TAIL_CHARS);
        const stdoutTail = getOutputTail({ stdout, stderr: '' }, OUTPUT_TAIL_CHARS);
        const hasOtherOutput = stdoutTail !== '' && stdoutTail !== outputTail;
        return {
          ...outcome,
          slow: slow === 1,
          said: outputTail,
          ...(hasOtherOutput && { stdout: stdoutTail }),
        };
      });
  const toRunRecord = (row: RunRow): RunRecord => ({
    place: row.place,
    id: row.id,
    event: row.event,
    subject: row.subject,
    eventId: row.event_id ?? undefined,
    begunMs: row.begun_ms,
    endedMs: row.ended_ms ?? undefined,
    status: row.status ?? undefined,
    fault: row.fault ?? undefined,
    results: readSummaries(row.id),
    notRun: JSON.parse(row.not_run) as string[],
    canRetry: row.plan !== null,
  });
  return {
    generations: createGenerationStore(db, write, nowMs, shared, dateGuard),
    retries: createEventRetryQueue(db, write, nowMs),
    rows: createHistoryReplicationStore(db, write),
    lineage: createReplicaLineageStore(db, write, fence ?? 0),
    attach(newLink) {
      link = newLink;
    },
    waitUntilCopied: shared.waitUntilCopied,
    ledger(run) {
      const previousResults = new Map(readResults(run.id).map(({ hook, result }) => [hook, result]));
      return {
        find(hook) {
          const result = previousResults.get(hook);
          if (result === undefined) return undefined;
          return result === null ? 'begun' : parseResult(result);
        },
        recordBegin(hook) {
          write(() => saveResult(run, hook, undefined));
          // Only events can be redelivered, possibly to another host. Other runs never reuse an ID.
          if (link === undefined || !run.id.startsWith('event:')) return undefined;
          return link.flush().catch((error: unknown) => {
            undoRecordBegin(db, run.id, hook, previousResults.get(hook));
            throw error;
          });
        },
        recordPid(hook, pid) {
          const sql = 'UPDATE results SET pid = ?, pid_birth = ? WHERE run = ? AND hook = ?';
          // No need to sync, because the process would not survive a power loss either.
          write(() => db.run(sql, pid, readProcessStartTime(pid) ?? null, run.id, hook), 'unsynced');
        },
        recordResult: (result) => write(() => saveResult(run, result.hook, result)),
      };
    },
    end: (run, { status, notRun, fault }, plan) =>
      write(() => {
        if (status === 'error') healthyEvents.delete(run.event);
        insertRun(run);
        db.run(
          'UPDATE runs SET ended_ms = ?, status = ?, fault = ?, not_run = ?, plan = ? WHERE id = ?',
          nowMs(),
          status,
          fault ?? null,
          JSON.stringify(notRun),
          plan && status === 'error' ? JSON.stringify(plan) : null,
          run.id,
        );
      }),
    findPlan(id) {
      const plan = db.get<Pick<RunRow, 'plan'>>('SELECT plan FROM runs WHERE id = ?', id)?.plan;
      return plan ? JSON.parse(plan) : undefined;
    },
    search({ event = null, status = null, search = null }, limit, before = Number.MAX_SAFE_INTEGER) {
      const sliceEndSql =
        'SELECT rowid AS place FROM runs WHERE rowid < ? ORDER BY rowid DESC LIMIT 1 OFFSET ?';
      const rest = db.get<{ place: number }>(sliceEndSql, before, SEARCH_SLICE_RUNS)?.place;
      const rows = db.all<RunRow>(SEARCH_SQL, before, rest ?? 0, event, status, search, limit);
      return { rows: rows.map(toRunRecord), ...(rest !== undefined && { rest }) };
    },
    findFinished(id) {
      const row = db.get<RunRow>(
        'SELECT rowid AS place, * FROM runs WHERE id = ? AND ended_ms IS NOT NULL',
        id,
      );
      return row === undefined ? undefined : toRunRecord(row);
    },
    history: (limit, event, before = Number.MAX_SAFE_INTEGER) =>
      db
        .all<RunRow>(
          `SELECT rowid AS place, * FROM runs WHERE rowid < ?1 AND (?2 IS NULL OR event = ?2)
           ORDER BY rowid DESC LIMIT ?3`,
          before,
          event ?? null,
          limit,
        )
        .map(toRunRecord),
    findUnresolved(event) {
      if (healthyEvents.has(event)) return [];
      const sinceMs = nowMs() - HOOK_PROBLEM.limits.pastMs;
      const row =
        db.get<RunRow>(RETRYABLE_RUN_SQL, event, sinceMs) ?? db.get<RunRow>(DECISIVE_RUN_SQL, event, sinceMs);
      if (row?.status === 'error') return [toRunRecord(row)];
      healthyEvents.add(event);
      return [];
    },
    listRunningProcesses: () =>
      db.all<ProcessIdentity>(
        `SELECT pid, pid_birth AS birth FROM results
         WHERE result IS NULL AND pid IS NOT NULL AND pid_birth IS NOT NULL`,
      ),
    pruneBefore: (ms) => write(() => db.run('DELETE FROM runs WHERE begun_ms < ?', ms)),
    [Symbol.dispose]: () => db[Symbol.dispose](),
  };
}

/**
 * Undoes `recordBegin` for a hook that never started, so that it can still run later. This skips the fence, because it
 * must work after the lease is lost.
 */
function undoRecordBegin(db: Database, run: string, hook: string, result: string | null | undefined): void {
  if (result === undefined) db.run('DELETE FROM results WHERE run = ? AND hook = ?', run, hook);
  else db.run('UPDATE results SET result = ? WHERE run = ? AND hook = ?', result, run, hook);
}

/** Plain JSON.parse is enough, because only hook-runner writes these results and they contain no pillar values. */
function parseResult(text: string): HookResult {
  return JSON.parse(text) as HookResult;
}
