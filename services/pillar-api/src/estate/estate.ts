import { ColonnadeError, checkMergeOptions, LIMITS } from '@colonnade/contracts';
import type { AnswerDraft, EstateStore, Mutation, OutboxDraft, WriteResult } from '@colonnade/estate-store';
import { inSpan } from '@colonnade/service-kit/spans';
import { notePillars } from './audit-changes.ts';
import { withTrace } from './outbox-trace.ts';
import { presentReason } from './reasons.ts';

/** The estate as the routes use it: the store, its incarnation for ETags, and writes that wake the relay. */
export type Estate = {
  store: Omit<EstateStore, 'write' | keyof AsyncDisposable>;
  incarnation(): Promise<string>;
  /** One transaction, at `atMs`. @throws ColonnadeError of the store, its fields named as in HTTP bodies */
  write(batch: {
    by: string;
    mutations: readonly Mutation[];
    events: readonly OutboxDraft[];
    idempotency?: AnswerDraft | undefined;
  }): Promise<WriteResult & { atMs: number }>;
};

const NOTHING = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };

/** @param check refuses mutations that would break references */
export function createEstate(
  store: EstateStore,
  check: (mutations: readonly Mutation[]) => Promise<void>,
  onWritten: (mutations: readonly Mutation[]) => void,
): Estate {
  return {
    store,
    incarnation: async () => (await store.snapshot(NOTHING)).clock.incarnation,
    async write({ by, mutations, events, idempotency }) {
      for (const one of mutations) {
        if (one.kind === 'pillar.create' || one.kind === 'pillar.restore') checkMergeOptions(one.record);
        if (one.kind === 'pillar.move') checkMergeOptions({ ...one.place, value: one.value });
      }
      await check(mutations);
      const kept = idempotency === undefined ? {} : { idempotency };
      const atMs = Date.now();
      try {
        const result = await inSpan('store write', { kind: 'client' }, () =>
          store.write({ by, mutations, events: withTrace(events), atMs, reason: presentReason(), ...kept }),
        );
        onWritten(mutations);
        notePillars(events);
        return { ...result, atMs };
      } catch (thrown) {
        throw asHttpError(thrown);
      }
    },
  };
}

/** How often a change is tried while other changes of the same record get in its way. */
const TRIES = 5;

/**
 * Makes a change that reads its record first, and repeats it when the record changed in between.
 * @throws any other error of the change
 */
export async function whileRaced(change: () => Promise<void>): Promise<void> {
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
