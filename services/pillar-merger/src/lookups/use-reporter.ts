import { setTimeout as delay } from 'node:timers/promises';
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  estateRecordRequestOutcomes,
  LIMITS,
  remainingMs,
  type SecretUseReport,
  startCall,
} from '@colonnade/contracts';
import { toLookupKey } from '@colonnade/estate-store';

/** Keeps reports of use until pillar-api has stored them. */
export type UseReporter = {
  /**
   * Sends a report, and waits briefly for it to be stored. Otherwise it is enough that NATS has taken it, because
   * pillar-api then either gets it, or knows that it was away.
   * @throws ColonnadeError `bus_unavailable` if a first use may not have reached NATS
   */
  reportNow(report: SecretUseReport, call: CallContext): Promise<void>;
  /** Leaves a report to the next `send`. */
  reportLater(report: SecretUseReport): void;
  /**
   * Tells pillar-api that reports may have been lost, unless it has heard. That is so whenever a merger starts, because
   * an earlier one may have died before it could repeat a report. If there is no answer, `send` tries again.
   */
  reportLoss(): Promise<void>;
  /** @throws ColonnadeError `unavailable`, in which case the unsent reports are kept */
  send(budgetMs?: number): Promise<void>;
};

type Deps = Pick<Bus, 'request' | 'ping' | 'getConnectionId'>;

const SEND_TIMEOUT_MS = 5000;
const LOSS_TIMEOUT_MS = 1000;
const STORE_WAIT_MS = 500;
/** While a message is in flight, urgent reports wait this long to share the next one. */
const GATHER_MS = 10;
const MAX_UNSENT = 20_000;
/** Keeps a message well below NATS's limit. */
const BATCH_CHARS = 256 * 1024;

export function createUseReporter(bus: Deps): UseReporter {
  const sendReports = (uses: SecretUseReport[], call: CallContext) =>
    bus.request(estateRecordRequestOutcomes, { outcomes: [], served: [], uses }, call);
  const unsent = new Map<string, SecretUseReport>();
  let urgent: SecretUseReport[] = [];
  let nextMessage: Promise<boolean> | undefined;
  let messagesInFlight = 0;
  let isAnswering = true;
  /** In milliseconds since this process started. */
  let lostAtMs: number | undefined = 0;

  async function reportLoss(): Promise<void> {
    const reportedMs = lostAtMs;
    if (reportedMs === undefined) return;
    const message = {
      outcomes: [],
      served: [],
      uses_lost_ms_ago: Math.floor(performance.now() - reportedMs),
    };
    try {
      await bus.request(estateRecordRequestOutcomes, message, startCall(LOSS_TIMEOUT_MS));
      if (lostAtMs === reportedMs) lostAtMs = undefined;
    } catch {
      // pillar-api may start later, or still be of the previous release.
    }
  }

  function keep(report: SecretUseReport): void {
    const { master, id, day, is_served, lookups, restart } = report;
    const key = JSON.stringify([master, id, day, is_served, restart?.epoch, lookups.map(toLookupKey)]);
    // The first report has the oldest values, so it reveals every rotation since.
    if (unsent.has(key)) return;
    if (unsent.size < MAX_UNSENT) unsent.set(key, report);
    else if (report.clock !== undefined) lostAtMs = performance.now();
  }

  /** Resolves to whether the reports were stored. */
  async function sendUrgent(): Promise<boolean> {
    await (messagesInFlight > 0 ? delay(GATHER_MS) : undefined);
    const batches = splitIntoBatches(urgent, (report) => report);
    urgent = [];
    nextMessage = undefined;
    messagesInFlight += 1;
    const stored = await Promise.all(
      batches.map(async (batch) => {
        try {
          await sendReports(batch, startCall(SEND_TIMEOUT_MS));
          isAnswering = true;
          return true;
        } catch {
          // `send` tries again, and reports the error.
          batch.forEach(keep);
          return false;
        }
      }),
    );
    messagesInFlight -= 1;
    return stored.every(Boolean);
  }

  return {
    async reportNow(report, call) {
      const connection = bus.getConnectionId();
      urgent.push(report);
      nextMessage ??= sendUrgent();
      // A pillar-api that hangs must not slow down every lookup.
      const waitMs = Math.max(
        isAnswering ? Math.min(STORE_WAIT_MS, remainingMs(call) / 2) : 0,
        2 * GATHER_MS,
      );
      const timedOut = Promise.withResolvers<boolean>();
      const timer = setTimeout(timedOut.resolve, waitMs, false);
      const isStored = await Promise.race([nextMessage, timedOut.promise]);
      clearTimeout(timer);
      if (isStored) return;
      isAnswering = false;
      if (report.lookups.length === 0) return;
      await bus.ping();
      if (bus.getConnectionId() !== connection)
        throw new ColonnadeError(
          'bus_unavailable',
          'the connection to NATS was lost while a lookup was reported',
        );
    },
    reportLater: keep,
    reportLoss,
    async send(budgetMs = SEND_TIMEOUT_MS) {
      await reportLoss();
      for (const batch of splitIntoBatches([...unsent], ([, report]) => report)) {
        await sendReports(
          batch.map(([, report]) => report),
          startCall(budgetMs),
        );
        for (const [key] of batch) unsent.delete(key);
        isAnswering = true;
      }
    },
  };
}

function splitIntoBatches<T>(items: readonly T[], getReport: (item: T) => SecretUseReport): T[][] {
  const batches: T[][] = [];
  let chars = 0;
  for (const item of items) {
    const size = JSON.stringify(getReport(item)).length;
    const last = batches.at(-1);
    if (last !== undefined && last.length < LIMITS.pageRows && chars + size <= BATCH_CHARS) {
      last.push(item);
      chars += size;
    } else {
      batches.push([item]);
      chars = size;
    }
  }
  return batches;
}
