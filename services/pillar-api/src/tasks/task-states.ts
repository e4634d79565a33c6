import type { Bus } from '@colonnade/bus';
import {
  decode,
  encode,
  parseTaskStateSubject,
  TASK_BUCKET_HEARTBEAT_SUBJECT,
  TASK_STATES_STREAM,
  taskStateSubject,
  zTaskBucketHeartbeat,
  zTaskLivenessEntry,
} from '@colonnade/contracts';
import { type EstateStore, isEndState, type TaskRecord } from '@colonnade/estate-store';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';

type StatesStore = Pick<EstateStore, 'listTasks' | 'getTask' | 'snapshot'>;

export type TaskStatePublisherDeps = {
  store: StatesStore;
  bus: Pick<Bus, 'readEntries' | 'putEntry'>;
  nowMs?: () => number;
  /** Called when `announce` fails. */
  onError: (error: unknown) => void;
};

/** Publishes which tasks are active, for services that do not read the estate. */
export type TaskStatePublisher = {
  /**
   * Runs one round of the job, which writes the changed entries and then a heartbeat.
   * @throws ColonnadeError if the store or the bus fails
   */
  publish(): Promise<void>;
  /**
   * Writes a new task's entry, so that its token works right away. Never rejects, because the next round writes the
   * entry too.
   */
  announce(task: Pick<TaskRecord, 'id' | 'expiresAtMs'>): Promise<void>;
};

/** An ended task stays in the bucket long enough that no delayed process can write its older state back. */
const ENDED_RETENTION_S = 3600;
const PAGE_SIZE = 500;
const MINUTE_MS = 60_000;

/**
 * Writes the bucket of task states. Every process does this without a lease. That is safe because a "live" entry is
 * written only if there is no entry yet, while an "ended" entry replaces any other, so no order of writes can revive an
 * ended task. The heartbeat after each round signals that everything known by then has been written.
 */
export function createTaskStatePublisher(deps: TaskStatePublisherDeps): TaskStatePublisher {
  const state: PublishState = { since: undefined, unwritten: [] };
  return {
    publish: () => publishChanges(deps, state),
    announce: (task) => putLive(deps, task).catch(deps.onError),
  };
}

type PublishState = {
  /** The clock up to which everything has been written. Undefined until the first round completes. */
  since: { incarnation: string; tick: number } | undefined;
  /** The tasks up to that clock whose entries could not be written. */
  unwritten: readonly string[];
};

async function publishChanges(deps: TaskStatePublisherDeps, state: PublishState): Promise<void> {
  const { store, bus } = deps;
  const { clock, changed } = await readClockAndChangedKeys(store, state.since);
  const attempts = createWriteAttempts();
  for (const id of state.unwritten) await attempts.run(id, () => writeTask(deps, id));
  if (state.since === undefined || changed === 'all') await writeAll(deps, attempts);
  else await writeChanged(deps, changed, attempts);
  state.since = clock;
  state.unwritten = [...attempts.failed.keys()];
  for (const error of attempts.failed.values()) throw error;
  await bus.putEntry(
    TASK_BUCKET_HEARTBEAT_SUBJECT,
    encode(zTaskBucketHeartbeat, { v: 1, count: clock.tick }),
  );
}

type WriteAttempts = {
  /** The tasks whose entries could not be written, each with its error. */
  failed: ReadonlyMap<string, unknown>;
  /**
   * Runs one write, and records its failure.
   * @throws on the second failure in a row, since the bus is probably down and each further write would also have to
   * time out
   */
  run(id: string, write: () => Promise<void>): Promise<void>;
};

/** Tracks failed writes, which are left for the next round so that they don't block the others. */
function createWriteAttempts(): WriteAttempts {
  const failed = new Map<string, unknown>();
  let hasJustFailed = false;
  return {
    failed,
    async run(id, write) {
      try {
        await write();
        hasJustFailed = false;
      } catch (error) {
        if (hasJustFailed) throw error;
        hasJustFailed = true;
        failed.set(id, error);
      }
    },
  };
}

async function writeChanged(
  deps: TaskStatePublisherDeps,
  changed: readonly string[],
  attempts: WriteAttempts,
): Promise<void> {
  for (const key of changed) {
    if (!key.startsWith('task:')) continue;
    const id = key.slice('task:'.length);
    await attempts.run(id, () => writeTask(deps, id));
  }
}

/** Rereads the task, because only the store knows its current state. */
async function writeTask(deps: TaskStatePublisherDeps, id: string): Promise<void> {
  const task = await deps.store.getTask(id);
  if (task === undefined || !isLive(task, deps)) await putEnded(deps, id);
  else await putLive(deps, task);
}

/**
 * Writes every active task, and ends any other task that the bucket shows as active, because a restored store may be
 * older than the bucket.
 */
async function writeAll(deps: TaskStatePublisherDeps, attempts: WriteAttempts): Promise<void> {
  const { store, bus } = deps;
  const liveIds = new Set<string>();
  for (const state of ['created', 'running'] as const) {
    for (let after: string | undefined, hasMore = true; hasMore; hasMore = after !== undefined) {
      const page = await store.listTasks({ state }, { after, limit: PAGE_SIZE });
      for (const task of page.rows) {
        if (!isLive(task, deps)) continue;
        liveIds.add(task.id);
        await attempts.run(task.id, () => putLive(deps, task));
      }
      after = page.next;
    }
  }
  for (const { subject, payload } of await bus.readEntries(TASK_STATES_STREAM, 0)) {
    const id = parseTaskStateSubject(subject);
    if (id === undefined || liveIds.has(id) || !decode(zTaskLivenessEntry, payload).live) continue;
    // Reread the task, because it may have been created after the list was read.
    await attempts.run(id, () => writeTask(deps, id));
  }
}

function isLive({ state, expiresAtMs }: TaskRecord, { nowMs = Date.now }: TaskStatePublisherDeps): boolean {
  return !isEndState(state) && (expiresAtMs === undefined || expiresAtMs > nowMs());
}

async function putLive(
  { bus, nowMs = Date.now }: TaskStatePublisherDeps,
  { id, expiresAtMs }: Pick<TaskRecord, 'id' | 'expiresAtMs'>,
): Promise<void> {
  const entry = encode(zTaskLivenessEntry, { v: 1, live: true, expires_at_ms: expiresAtMs ?? null });
  // If the task has an expiry, its entry expires ENDED_RETENTION_S later, plus a minute for clock skew.
  const ttlOption =
    expiresAtMs === undefined
      ? {}
      : { ttlS: Math.ceil((expiresAtMs - nowMs() + MINUTE_MS) / 1000) + ENDED_RETENTION_S };
  await bus.putEntry(taskStateSubject(id), entry, { ifAbsent: true, ...ttlOption });
}

async function putEnded({ bus }: TaskStatePublisherDeps, id: string): Promise<void> {
  const entry = encode(zTaskLivenessEntry, { v: 1, live: false, expires_at_ms: null });
  await bus.putEntry(taskStateSubject(id), entry, { ttlS: ENDED_RETENTION_S });
}
