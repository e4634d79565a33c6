import type { Bus } from '@colonnade/bus';
import {
  decode,
  encode,
  TASK_BEAT_SUBJECT,
  TASK_STATES_STREAM,
  taskOfSubject,
  taskStateSubject,
  zTaskBeat,
  zTaskEntry,
} from '@colonnade/contracts';
import { type EstateStore, isEndState, type TaskRecord } from '@colonnade/estate-store';
import { readChanges } from '../estate/read-snapshot.ts';

type StatesStore = Pick<EstateStore, 'listTasks' | 'getTask' | 'snapshot'>;

export type TaskStatesOptions = {
  store: StatesStore;
  bus: Pick<Bus, 'readEntries' | 'putEntry'>;
  nowMs?: () => number;
  /** Called when `announce` fails. */
  onFault: (error: unknown) => void;
};

/** Tells services that do not read the estate which tasks live. */
export type TaskStates = {
  /** One round of the job: writes the entries that have changed, and then a beat. @throws ColonnadeError of the store or the bus */
  publish(): Promise<void>;
  /** Writes the entry of a new task, so that its token works at once. Never rejects: the next round writes the entry too. */
  announce(task: Pick<TaskRecord, 'id' | 'expiresAtMs'>): Promise<void>;
};

/** An ended task stays in the bucket longer than any process can be late with its older state. */
const ENDED_KEEP_S = 3600;
const PAGE = 500;
const MINUTE_MS = 60_000;

/**
 * Writes the bucket of task states. Every process on the store does, without a lease: an entry that says "lives" is only
 * ever made where there is none, and one that says "ended" replaces any, so no order of writers brings an ended task
 * back. A beat after each round says that everything known by then is written.
 */
export function createTaskStates(options: TaskStatesOptions): TaskStates {
  const state: State = { since: undefined, unwritten: [] };
  return {
    publish: () => publishChanges(options, state),
    announce: (task) => putLive(options, task).catch(options.onFault),
  };
}

type State = {
  /** The clock up to which all is written; undefined: nothing is known. */
  since: { incarnation: string; tick: number } | undefined;
  /** Tasks up to that clock whose entry failed all the same. */
  unwritten: readonly string[];
};

async function publishChanges(options: TaskStatesOptions, state: State): Promise<void> {
  const { store, bus } = options;
  const { clock, changed } = await readChanges(store, state.since);
  const attempts = createAttempts();
  for (const id of state.unwritten) await attempts.run(id, () => writeTask(options, id));
  if (state.since === undefined || changed === 'all') await writeAll(options, attempts);
  else await writeChanged(options, changed, attempts);
  state.since = clock;
  state.unwritten = [...attempts.failed.keys()];
  for (const fault of attempts.failed.values()) throw fault;
  await bus.putEntry(TASK_BEAT_SUBJECT, encode(zTaskBeat, { v: 1, count: clock.tick }));
}

type Attempts = {
  /** The tasks whose entry was not written, with the error. */
  failed: ReadonlyMap<string, unknown>;
  /**
   * @throws the error of two failed attempts in a row: the bus is away, and every further attempt would wait for it too
   */
  run(id: string, write: () => Promise<void>): Promise<void>;
};

/** One entry that fails is left for the next round, and keeps none of the others from being written. */
function createAttempts(): Attempts {
  const failed = new Map<string, unknown>();
  let hasJustFailed = false;
  return {
    failed,
    async run(id, write) {
      try {
        await write();
        hasJustFailed = false;
      } catch (thrown) {
        if (hasJustFailed) throw thrown;
        hasJustFailed = true;
        failed.set(id, thrown);
      }
    },
  };
}

async function writeChanged(
  options: TaskStatesOptions,
  changed: readonly string[],
  attempts: Attempts,
): Promise<void> {
  for (const key of changed) {
    if (!key.startsWith('task:')) continue;
    const id = key.slice('task:'.length);
    await attempts.run(id, () => writeTask(options, id));
  }
}

/** Only the store says what a task is now. */
async function writeTask(options: TaskStatesOptions, id: string): Promise<void> {
  const task = await options.store.getTask(id);
  if (task === undefined || !isLive(task, options)) await putEnded(options, id);
  else await putLive(options, task);
}

/**
 * Writes all living tasks, and ends every other task that the bucket calls alive, since a restored store may be older
 * than the bucket.
 */
async function writeAll(options: TaskStatesOptions, attempts: Attempts): Promise<void> {
  const { store, bus } = options;
  const live = new Set<string>();
  for (const state of ['created', 'running'] as const) {
    for (let after: string | undefined, more = true; more; more = after !== undefined) {
      const page = await store.listTasks({ state }, { after, limit: PAGE });
      for (const task of page.rows) {
        if (!isLive(task, options)) continue;
        live.add(task.id);
        await attempts.run(task.id, () => putLive(options, task));
      }
      after = page.next;
    }
  }
  for (const { subject, payload } of await bus.readEntries(TASK_STATES_STREAM, 0)) {
    const id = taskOfSubject(subject);
    if (id === undefined || live.has(id) || !decode(zTaskEntry, payload).live) continue;
    // It may have been made since the list was read.
    await attempts.run(id, () => writeTask(options, id));
  }
}

function isLive({ state, expiresAtMs }: TaskRecord, { nowMs = Date.now }: TaskStatesOptions): boolean {
  return !isEndState(state) && (expiresAtMs === undefined || expiresAtMs > nowMs());
}

async function putLive(
  { bus, nowMs = Date.now }: TaskStatesOptions,
  { id, expiresAtMs }: Pick<TaskRecord, 'id' | 'expiresAtMs'>,
): Promise<void> {
  const entry = encode(zTaskEntry, { v: 1, live: true, expires_at_ms: expiresAtMs ?? null });
  // The entry of a task with an expiry expires by itself: ENDED_KEEP_S after the task, plus a minute since clocks
  // differ.
  const ttlS =
    expiresAtMs === undefined
      ? {}
      : { ttlS: Math.ceil((expiresAtMs - nowMs() + MINUTE_MS) / 1000) + ENDED_KEEP_S };
  await bus.putEntry(taskStateSubject(id), entry, { ifAbsent: true, ...ttlS });
}

async function putEnded({ bus }: TaskStatesOptions, id: string): Promise<void> {
  const entry = encode(zTaskEntry, { v: 1, live: false, expires_at_ms: null });
  await bus.putEntry(taskStateSubject(id), entry, { ttlS: ENDED_KEEP_S });
}
