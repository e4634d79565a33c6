import type { Bus } from '@colonnade/bus';
import { ColonnadeError, HOOK_HISTORY_PREFIX, HOOK_HISTORY_STREAM, LIMITS } from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import { DELETED, type HistoryRow } from './store/history-rows.ts';
import type { RunStore } from './store/run-store.ts';
import type { Telemetry } from './telemetry.ts';

const ROWS_AT_ONCE = 256;

/**
 * Fills a new state folder from the stream HOOK_HISTORY, and has the store note its changes from now on.
 * @throws ColonnadeError `bus_unavailable` or `unavailable` if a new folder cannot be filled
 */
export async function restoreHistory(bus: Bus, store: RunStore, telemetry: Telemetry): Promise<void> {
  await store.rows.track(async function* () {
    const count = yield* readCopy(bus);
    if (count === 0) return;
    // The policies went with the old folder.
    store.generations.touch([{ kind: 'all', cause: 'a new state folder' }], {});
    telemetry.historyRestored(count);
  });
}

/** Copies some changed rows to the stream. Hooks do not wait for the copy. */
export async function copyChangedRows(bus: Bus, store: RunStore): Promise<NextRound> {
  const send = (rows: HistoryRow[]) => Promise.all(rows.map((row) => putRow(bus, row)));
  return (await store.rows.sendChanged(ROWS_AT_ONCE, send)) ? 'more' : undefined;
}

async function putRow(bus: Bus, { table, id, payload }: HistoryRow): Promise<void> {
  // A row that no message can hold must not keep the others waiting.
  if (payload.length >= LIMITS.natsPayloadBytes) return;
  // The note of a deletion replaces the row, and then expires.
  await bus.putEntry(
    `${HOOK_HISTORY_PREFIX}.${table}.${id}`,
    payload,
    payload === DELETED ? { ttlS: 60 } : {},
  );
}

/** Yields the rows page by page. @returns their number */
async function* readCopy(bus: Bus): AsyncGenerator<HistoryRow[], number> {
  let [afterSeq, count] = [0, 0];
  for (;;) {
    const page = await bus.readStream(HOOK_HISTORY_STREAM, { from: { afterSeq }, limit: ROWS_AT_ONCE });
    const last = page.at(-1);
    if (last === undefined) break;
    yield page.map(({ subject, payload }) => {
      const [table = '', id] = subject.split('.').slice(-2);
      return { table, id: Number(id), payload };
    });
    [afterSeq, count] = [last.seq, count + page.length];
  }
  // Any server answers a read, even one that is still catching up. Only the leader counts.
  if (count >= (await bus.readStreamEnds(HOOK_HISTORY_STREAM)).messages) return count;
  throw new ColonnadeError('unavailable', `a NATS server has only a part of ${HOOK_HISTORY_STREAM}`);
}
