import { ColonnadeError, checkMergeOptions, LIMITS } from '@colonnade/contracts';
import {
  type AnswerDraft,
  type Clearance,
  type EstateStore,
  HeldError,
  type Mutation,
  type OutboxDraft,
  type WriteResult,
} from '@colonnade/estate-store';
import { inSpan } from '@colonnade/service-kit/spans';
import { notePillars } from './audit-changes.ts';
import { isForced } from './force.ts';
import type { Gate, Keep } from './gate.ts';
import { withTrace } from './outbox-trace.ts';
import { readChanges } from './read-snapshot.ts';
import { presentReason } from './reasons.ts';

type Batch = {
  by: string;
  mutations: readonly Mutation[];
  events: readonly OutboxDraft[];
  idempotency?: AnswerDraft | undefined;
  /** For a write that no user decides, or whose effects are checked already. It goes straight to the store. */
  clearance?: Clearance;
};

/** The estate as the routes use it: the store, its incarnation for ETags, and writes that wake the relay. */
export type Estate = {
  store: Omit<EstateStore, 'write' | keyof AsyncDisposable>;
  incarnation(): Promise<string>;
  /** Refuses mutations for what they would do to minions. @throws ColonnadeError `conflict` | `unprocessable` | `unavailable` */
  check(mutations: readonly Mutation[]): Promise<void>;
  /** One transaction, at `atMs`. @throws as `Gate`; the fields of the store's errors are named as in HTTP bodies */
  write(batch: Batch): Promise<WriteResult & { atMs: number }>;
  /** For staged writes. */
  gate: Gate;
};

/** The clearance of a write that no user decides. */
export const AUTOMATIC: Clearance = { isAutomatic: true };

export function createEstate(
  store: EstateStore,
  { check, createGate }: { check: Estate['check']; createGate: (store: EstateStore, keep: Keep) => Gate },
  onWritten: (mutations: readonly Mutation[]) => void,
): Estate {
  async function commit({ idempotency, ...batch }: Batch) {
    // A trial must not be answered like an earlier request.
    const kept = idempotency === undefined || batch.clearance?.isTrial ? {} : { idempotency };
    const atMs = Date.now();
    try {
      const result = await inSpan('store write', { kind: 'client' }, () =>
        store.write({ ...batch, events: withTrace(batch.events), atMs, reason: presentReason(), ...kept }),
      );
      onWritten(batch.mutations);
      notePillars(batch.events);
      return { ...result, atMs };
    } catch (thrown) {
      throw thrown instanceof HeldError ? thrown : asHttpError(thrown);
    }
  }
  const gate = createGate(store, async (by, write) => (await commit({ by, ...write })).clock.tick);
  return {
    store,
    gate,
    check,
    incarnation: async () => (await readChanges(store)).clock.incarnation,
    async write(batch) {
      const { mutations, events } = batch;
      if (batch.clearance !== undefined) return await commit(batch);
      for (const one of mutations) {
        if (one.kind === 'pillar.create' || one.kind === 'pillar.restore') checkMergeOptions(one.record);
        if (one.kind === 'pillar.move') checkMergeOptions({ ...one.place, value: one.value });
      }
      await check(mutations);
      return await gate({
        offer: () => ({ content: { mutations, events, isForced: isForced() }, more: 0 }),
        commit: (clearance, also = { mutations: [], events: [] }) =>
          commit({
            ...batch,
            clearance,
            mutations: [...also.mutations, ...mutations],
            events: [...events, ...also.events],
          }),
      });
    },
  };
}

/** How often a change is tried while other changes of the same record get in its way. */
const TRIES = 5;

/**
 * Makes a change that reads its record first, and repeats it when the record changed in between.
 * @throws any other error of the change
 */
export async function whileRaced<T>(change: () => Promise<T>): Promise<T> {
  for (let tried = 1; ; tried += 1) {
    try {
      return await change();
    } catch (thrown) {
      const raced = thrown instanceof ColonnadeError && thrown.code === 'precondition_failed';
      if (!raced || tried === TRIES) throw thrown;
    }
  }
}

/**
 * Renames fields: `parentId` → `parent_id`. A missing record that the body names is refused content (422), not a
 * missing page (404).
 */
function asHttpError(thrown: unknown): unknown {
  if (!(thrown instanceof ColonnadeError) || thrown.field === undefined) return thrown;
  const field = thrown.field.replace(/[A-Z]/gu, (c) => `_${c.toLowerCase()}`);
  const code = thrown.code === 'not_found' || thrown.code === 'bad_request' ? 'unprocessable' : thrown.code;
  return new ColonnadeError(code, `${field}: ${thrown.message}`, { field, cause: thrown });
}

type Page = { after: string | undefined; limit: number };

/** All rows of a list of the store, however many pages they take. The list may change between two pages. */
export async function* everyRow<T>(
  read: (page: Page) => Promise<{ rows: readonly T[]; next: string | undefined }>,
): AsyncGenerator<T> {
  let after: string | undefined;
  do {
    const { rows, next } = await read({ after, limit: LIMITS.pageRows });
    yield* rows;
    after = next;
  } while (after !== undefined);
}
