import type { Bus, DurableMessage } from '@colonnade/bus';
import {
  type CloudEvent,
  ColonnadeError,
  cloudEventType,
  ESTATE_EVENT_SOURCE,
  encode,
  eventMsgId,
  eventSubject,
  isEstateEventType,
  startCall,
  zCloudEvent,
} from '@colonnade/contracts';
import type { EstateStore, OutboxRow, StoredLease } from '@colonnade/estate-store';
import { pause } from '@colonnade/service-kit';
import {
  createManuallyRenewedLease,
  type JobLeaseOptions,
  type NextRound,
} from '@colonnade/service-kit/jobs';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { withSpan } from '@colonnade/service-kit/spans';
import type { Telemetry } from '../telemetry.ts';
import { readClockAndChangedKeys } from './read-snapshot.ts';

type RelayOptions = {
  store: Pick<EstateStore, 'readOutbox' | 'dropOutbox' | 'snapshot'>;
  bus: Pick<Bus, 'publishDurable' | 'publishBatch' | 'isConnected'>;
  telemetry: Pick<Telemetry, 'relayed' | 'relayLeaseChanged'>;
  lease: JobLeaseOptions<StoredLease>;
  /** How many milliseconds `finish` keeps publishing. */
  drainMs?: number;
  /** Called after each round that has added events to the stream. */
  onPublished?(): void;
};

export type OutboxRelay = {
  /**
   * Publishes one batch, if this process holds the lease or can acquire it.
   * @throws ColonnadeError from the store or the bus
   */
  publish(signal: AbortSignal): Promise<NextRound>;
  /**
   * Publishes for up to two more seconds, so that the last writes need not wait for a restart, then releases the lease.
   */
  finish(): Promise<void>;
};

const BATCH_ROWS = 100;
const MEASURED_ROWS = 1000;
const DRAIN_MS = 2000;
/** The delay between attempts to take the lease from another process. Each attempt writes to the store. */
const LEASE_RETRY_MS = 1000;
const PUBLISH_BUDGET_MS = 5000;
const BATCH_BUDGET_MS = 2000;
/**
 * Each round costs a sync of the stream and a write to the store. This rate limit batches sustained writes without delaying occasional
 * ones.
 */
export const RELAY_RATE_LIMIT = { perSecond: 20, burst: 100 };

/**
 * Publishes the outbox to the EVENTS stream in clock order, either as one atomic batch or one event at a time. A row is
 * dropped only after it is acknowledged, and only the lease holder publishes. If a relay dies between those two steps,
 * the row is published again with the same ID: the stream discards duplicates within its window, and consumers rely on
 * the clock beyond that.
 */
export function createOutboxRelay(options: RelayOptions): OutboxRelay {
  const { store } = options;
  const leadership = createLeadership(options);
  const limiter = createRateLimiter(RELAY_RATE_LIMIT);
  const waitForRateLimit = async (signal: AbortSignal): Promise<void> => {
    for (
      let permit = limiter.take('round');
      !permit.allowed && !signal.aborted;
      permit = limiter.take('round')
    )
      await pause(permit.resetMs, signal);
  };

  const publishBatch = async (signal: AbortSignal): Promise<NextRound> => {
    const heldFence = leadership.getFence();
    let rows = await store.readOutbox(heldFence === undefined ? 1 : BATCH_ROWS);
    if (rows.length === 0) return;
    const fence = await leadership.acquire();
    if (fence === undefined) return;
    // Read again under a new lease, so as not to repeat rows that the previous holder published and dropped.
    if (fence.fence !== heldFence) rows = await store.readOutbox(BATCH_ROWS);
    const { clock } = await readClockAndChangedKeys(store);
    let lastPublished: OutboxRow | undefined;
    try {
      const canPublish = () => !signal.aborted && leadership.hasTimeToPublish();
      const isStored = canPublish() && (await publishAtomically(options, rows, clock.incarnation));
      if (isStored) lastPublished = rows.at(-1);
      for (const row of isStored ? [] : rows) {
        if (!canPublish()) break;
        await withSpan(
          `publish ${row.type}`,
          { kind: 'producer', traceparent: undefined, ...row.trace },
          () => publishRow(options, row, clock.incarnation),
        );
        lastPublished = row;
      }
    } finally {
      if (lastPublished !== undefined) {
        options.onPublished?.();
        await store.dropOutbox({ tick: lastPublished.tick, index: lastPublished.index }, fence);
      }
    }
    if (rows.length < BATCH_ROWS) await waitForRateLimit(signal);
    return rows.length > 0 ? 'more' : undefined;
  };

  return {
    publish: (signal) =>
      publishBatch(signal).catch(async (error: unknown) => {
        // Release the lease, since another process may still be able to reach the stream.
        await leadership.release();
        throw error;
      }),
    async finish() {
      const deadline = AbortSignal.timeout(options.drainMs ?? DRAIN_MS);
      try {
        for (let hasMore = true; hasMore && !deadline.aborted;)
          hasMore = (await publishBatch(deadline)) === 'more';
      } finally {
        await leadership.release();
      }
    },
  };
}

/** The relay keeps its lease between rounds, and renews it only while there are events. An idle relay writes nothing. */
function createLeadership({ lease: leaseOptions, telemetry }: RelayOptions) {
  const lease = createManuallyRenewedLease(leaseOptions);
  // A publish may use its whole budget, and must still finish before the lease expires.
  const marginMs = Math.min(leaseOptions.ttlMs / 2, PUBLISH_BUDGET_MS);
  let currentLease: StoredLease | undefined;
  let retryAtMs = 0;
  return {
    /**
     * Acquires the lease, or renews it well before it expires.
     * @returns undefined while another process holds it
     */
    async acquire(): Promise<StoredLease | undefined> {
      const nowMs = performance.now();
      if (
        currentLease === undefined
          ? nowMs < retryAtMs
          : lease.remainingMs() > marginMs + leaseOptions.ttlMs / 4
      )
        return currentLease;
      const previousFence = currentLease?.fence;
      currentLease = await lease.acquire();
      retryAtMs = nowMs + Math.min(LEASE_RETRY_MS, leaseOptions.ttlMs / 4);
      if (currentLease?.fence !== previousFence) telemetry.relayLeaseChanged({ fence: currentLease?.fence });
      return currentLease;
    },
    getFence: (): number | undefined => currentLease?.fence,
    hasTimeToPublish: (): boolean => lease.remainingMs() > marginMs,
    async release(): Promise<void> {
      if (currentLease === undefined) return;
      currentLease = undefined;
      telemetry.relayLeaseChanged({ fence: undefined });
      await lease.release();
    },
  };
}

/** Reports the outbox's length and age. Every process does this, with or without the lease. */
export async function measureOutbox(
  store: Pick<EstateStore, 'readOutbox'>,
  telemetry: Pick<Telemetry, 'outboxMeasured'>,
): Promise<void> {
  const pendingRows = await store.readOutbox(MEASURED_ROWS);
  const [oldest] = pendingRows;
  const oldestAgeMs = oldest === undefined ? 0 : Math.max(0, Date.now() - oldest.timeMs);
  telemetry.outboxMeasured({ rows: pendingRows.length, oldestAgeMs });
}

/** @returns false if the rows must be published one at a time, which lets the rows before a bad one get through */
async function publishAtomically(
  { bus, telemetry }: RelayOptions,
  rows: readonly OutboxRow[],
  incarnation: string,
): Promise<boolean> {
  if (!bus.isConnected() || !rows.every((row) => isEstateEventType(row.type))) return false;
  const messages = rows.map((row) => ({
    ...toMessage(row, incarnation),
    ...(row.trace && { headers: row.trace }),
  }));
  if (!(await bus.publishBatch(messages, BATCH_BUDGET_MS))) return false;
  for (const _ of rows) telemetry.relayed({ duplicate: false });
  return true;
}

async function publishRow(options: RelayOptions, row: OutboxRow, incarnation: string): Promise<void> {
  // The client would buffer the message and send it after reconnecting, possibly long after another relay has taken
  // over.
  if (!options.bus.isConnected()) throw new ColonnadeError('bus_unavailable', 'not connected to NATS');
  const { duplicate } = await options.bus.publishDurable(
    // An earlier attempt may have succeeded just before its process died, without seeing the acknowledgment.
    { ...toMessage(row, incarnation), allowDuplicate: true },
    startCall(PUBLISH_BUDGET_MS),
  );
  options.telemetry.relayed({ duplicate });
}

/** Builds the CloudEvent for an outbox row. The result is byte-for-byte the same every time. */
function toMessage(row: OutboxRow, incarnation: string): DurableMessage {
  if (!isEstateEventType(row.type))
    throw new ColonnadeError('internal', 'the outbox holds an event of an unknown type');
  const event: CloudEvent = {
    specversion: '1.0',
    id: `${incarnation}.${row.tick}.${row.index}`,
    source: ESTATE_EVENT_SOURCE,
    type: cloudEventType(row.type),
    subject: row.subject,
    time: new Date(row.timeMs).toISOString(),
    datacontenttype: 'application/json',
    clock: String(row.tick),
    incarnation,
    data: row.data,
  };
  return { subject: eventSubject(row.type), msgId: eventMsgId(event), payload: encode(zCloudEvent, event) };
}
