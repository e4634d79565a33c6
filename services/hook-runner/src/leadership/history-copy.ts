import type { Bus, NewEntry, StoredMessage } from '@colonnade/bus';
import {
  ColonnadeError,
  HOOK_HISTORY_PREFIX,
  HOOK_HISTORY_STREAM,
  HOOK_LEASE_SUBJECT,
  LIMITS,
} from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import { type NextRound, startJobs } from '@colonnade/service-kit/jobs';
import type { HistoryCopyLink } from '../store/failover-policy-store.ts';
import { type HistoryRow, TOMBSTONE_PAYLOAD } from '../store/history-rows.ts';
import type { RunStore } from '../store/run-store.ts';
import type { Telemetry } from '../telemetry.ts';
import { createHistoryCapacityManager } from './history-capacity.ts';
import { type HeldLeaderLease, leaseLostError } from './lease.ts';

const ROW_BATCH_SIZE = 256;
/** A deleted row is replaced by a tombstone, which expires after this many seconds. */
export const TOMBSTONE_TTL_S = 60;
const HEADER_BYTES = 1024;
/** How long a stopping leader waits for NATS to accept its last rows. */
const RELEASE_TIMEOUT_MS = 2000;

/** The leader's copy of its store in HOOK_HISTORY. */
export type HistoryCopier = AsyncDisposable &
  HistoryCopyLink & {
    /** Makes the release invite a standby to take over at once, instead of waiting for this runner to restart. */
    handOver(): void;
  };

type Failover = 'off' | 'optional' | 'required';

type CopyDeps = { bus: Bus; store: RunStore; lease: HeldLeaderLease; telemetry: Telemetry };

/**
 * Keeps renewing the lease and copying changed rows. Disposing of the copy sends the remaining rows and releases the
 * lease.
 * @param options.stopWaiting aborts a pending `flush`
 */
export function startHistoryCopier(
  { bus, store, lease, telemetry }: CopyDeps,
  options: { maxBytes: number; failover: Failover; stopWaiting: AbortSignal },
): HistoryCopier {
  const failover = trackFailover({ store, lease, telemetry }, options.failover);
  const capacity = createHistoryCapacityManager(options.maxBytes, {
    readSize: () => bus.readStreamBounds(HOOK_HISTORY_STREAM),
    async dropHistory(bytes) {
      if (failover.giveUp()) return false;
      const droppedRows = store.rows.pruneOldest(bytes);
      await lease.write(droppedRows.map(toEntry));
      if (droppedRows.length > 0) telemetry.historyShortened();
      return droppedRows.length > 0;
    },
  });
  let round = Promise.withResolvers<void>();
  const endRound = () => {
    round.resolve();
    round = Promise.withResolvers();
  };
  const ended = AbortSignal.any([lease.lost, options.stopWaiting]);
  ended.addEventListener('abort', endRound);
  const send = async (changedRows: HistoryRow[]) => {
    // Skip any row that is too large for a message, so that it does not block the others.
    const maxRowBytes = Math.min(LIMITS.natsPayloadBytes, capacity.policyBytes()) - HEADER_BYTES;
    const rows = changedRows.filter(({ payload }) => payload.length < maxRowBytes);
    if (failover.isOn()) await capacity.ensureCapacity(rows);
    await lease.write(rows.map(toEntry));
  };
  const sendChanges = async (): Promise<NextRound> => {
    await lease.renewIfDue();
    if (failover.isEnding()) await failover.end();
    const hadChanges = await store.rows.sendChanged(ROW_BATCH_SIZE, send, capacity.maxBatchBytes());
    endRound();
    return hadChanges ? 'more' : undefined;
  };
  const flush = async (): Promise<void> => {
    const areRowsSent = store.rows.watchChanges();
    const isSent = () => areRowsSent() && !failover.isEnding();
    while (!isSent() && !ended.aborted) {
      jobs.sendChanges.wake();
      await round.promise;
    }
    if (!isSent() || !lease.isHeld()) throw leaseLostError();
  };
  const jobs = startJobs(
    {
      sendChanges: { everyMs: 250, when: lease.isHeld, run: sendChanges, logFailure: telemetry.copyFailed },
      readLimit: { everyMs: 10_000, waitsFirst: true, run: capacity.readLimit },
    },
    telemetry,
  );
  let isHandedOver = false;
  const sendRest = async () => {
    while (lease.isHeld() && (await sendChanges()) === 'more');
  };
  const release = async () => {
    await jobs.sendChanges.stop();
    // A full disk keeps rows from being marked as sent. The standby treats any that are missing as it would after a crash.
    await (isHandedOver ? sendRest().catch(telemetry.copyFailed) : sendRest());
    lease.amend(isHandedOver ? { is_handed_over: true } : { is_released: true });
    if (lease.isHeld()) await lease.renewIfDue();
  };
  return {
    flush,
    policyBytes: () => (failover.isOn() ? capacity.policyBytes() : undefined),
    giveUpFailover: failover.giveUp,
    handOver() {
      isHandedOver = true;
    },
    async [Symbol.asyncDispose]() {
      void jobs.readLimit.stop();
      // If the lease cannot be released, it simply expires.
      await Promise.race([release().catch(telemetry.copyFailed), pause(RELEASE_TIMEOUT_MS, lease.lost)]);
      lease[Symbol.dispose]();
    },
  };
}

/** Policies stay shared until NATS has the lease that says otherwise, so a standby never takes over with stale ones. */
function trackFailover({ store, lease, telemetry }: Omit<CopyDeps, 'bus'>, initialState: Failover) {
  let state: Failover | 'ending' = initialState;
  return {
    isOn: () => state !== 'off',
    isEnding: () => state === 'ending',
    giveUp(): boolean {
      if (state !== 'optional') return state !== 'required';
      state = 'ending';
      lease.amend({ has_policies: false });
      return true;
    },
    async end(): Promise<void> {
      await lease.renewIfDue();
      state = 'off';
      telemetry.failoverEnded();
      store.generations.shared.restart();
    },
  };
}

function toEntry({ table, id, payload }: HistoryRow): NewEntry {
  const ttlS = payload === TOMBSTONE_PAYLOAD ? TOMBSTONE_TTL_S : undefined;
  return { subject: `${HOOK_HISTORY_PREFIX}.${table}.${id}`, payload, ttlS };
}

/**
 * Reads the next page of rows from the copy, along with the page's last sequence number.
 * @returns undefined if there are no more rows
 */
export async function readHistoryRows(
  bus: Bus,
  afterSeq: number,
): Promise<{ rows: HistoryRow[]; lastSeq: number } | undefined> {
  const page = await bus.readStream(HOOK_HISTORY_STREAM, { from: { afterSeq }, limit: ROW_BATCH_SIZE });
  const last = page.at(-1);
  if (last === undefined) return undefined;
  const rows = page.filter(({ subject }) => subject !== HOOK_LEASE_SUBJECT).map(toRow);
  return { rows, lastSeq: last.seq };
}

function toRow({ subject, payload }: StoredMessage): HistoryRow {
  const [table = '', id] = subject.split('.').slice(-2);
  return { table, id: Number(id), payload };
}

/**
 * Starts tracking the store's changes. A store that has never been copied first imports the rows in the stream.
 * @throws ColonnadeError `bus_unavailable` or `unavailable` if those rows cannot be read
 */
export async function trackChanges({ bus, store, lease, telemetry }: CopyDeps): Promise<void> {
  await store.rows.track(async function* () {
    let afterSeq = 0;
    let count = 0;
    for (
      let page = await readHistoryRows(bus, 0);
      page !== undefined;
      page = await readHistoryRows(bus, afterSeq)
    ) {
      yield page.rows;
      afterSeq = page.lastSeq;
      count = count + page.rows.length;
      await lease.renewIfDue();
    }
    if (afterSeq < lease.claimSeq) throw staleReadError();
    if (count === 0) return;
    // The policies were lost with the old folder, so regenerate them.
    store.generations.touch([{ kind: 'all', cause: 'a new state folder' }], {});
    telemetry.historyRestored(count);
  });
}

/** The error for a stale read. Any NATS server can answer a read, even one that is still catching up. */
export function staleReadError(): ColonnadeError {
  return new ColonnadeError('unavailable', `a NATS server has not caught up on ${HOOK_HISTORY_STREAM} yet`);
}
