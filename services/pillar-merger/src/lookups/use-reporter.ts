import { setTimeout as delay } from 'node:timers/promises';
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  estateRecordRequestOutcomes,
  LIMITS,
  remainingMs,
  type SecretUseReport,
  startCall,
} from '@colonnade/contracts';
import { type EstateReader, readSecretUseCount, toLookupKey } from '@colonnade/estate-store';
import type { BacklogMarks } from '../bridge/backlog-marks.ts';

/** Keeps reports of use until pillar-api has stored them. */
export type UseReporter = {
  /**
   * Sends a report, and waits briefly for it to be stored. Otherwise it leaves a mark, in case this merger dies first.
   * @throws ColonnadeError `redis_unavailable` if a first use is neither stored nor marked
   */
  reportNow(report: SecretUseReport, call: CallContext): Promise<void>;
  /** Leaves a report to the next `send`. */
  reportLater(report: SecretUseReport): void;
  /** Renews this merger's mark, or clears it once every report is stored. */
  updateMark(): Promise<void>;
  /** Tells pillar-api if reports of any merger may have been lost. If it doesn't answer, the next call tries again. */
  reportLoss(): Promise<void>;
  /** Tells pillar-api if the store has lost reports that it once had. */
  reportRollback(): Promise<void>;
  /** @throws ColonnadeError `unavailable` or `redis_unavailable`, in which case the unsent reports are kept */
  send(budgetMs?: number): Promise<void>;
};

const SEND_TIMEOUT_MS = 5000;
const LOSS_TIMEOUT_MS = 1000;
const STORE_WAIT_MS = 500;
/** While a message is in flight, urgent reports wait this long to share the next one. */
const GATHER_MS = 10;
const MAX_UNSENT = 20_000;
/** Keeps a message well below NATS's limit. */
const BATCH_CHARS = 256 * 1024;

export function createUseReporter(
  bus: Pick<Bus, 'request'>,
  reader: Pick<EstateReader, 'readMetadata'>,
  getMarks: () => BacklogMarks,
): UseReporter {
  const unsent = new Map<string, SecretUseReport>();
  let urgent: SecretUseReport[] = [];
  let nextMessage: Promise<boolean> | undefined;
  let messagesInFlight = 0;
  let isAnswering = true;
  /** When a first use last didn't fit in `unsent`, in milliseconds since this process started. */
  let droppedAtMs: number | undefined;

  /** Every message carries the count, or new reports could make up for those that the store has lost. */
  async function sendReports(uses: SecretUseReport[], call: CallContext): Promise<void> {
    const message = { outcomes: [], served: [], uses, seen_use_count: await getMarks().readStoredCount() };
    await bus.request(estateRecordRequestOutcomes, message, call);
    await getMarks().noteStoredCount(await readSecretUseCount(reader));
  }

  async function reportRollback(): Promise<void> {
    const seen = await getMarks().readStoredCount();
    if (seen > 0 && (await readSecretUseCount(reader)) < seen)
      await sendReports([], startCall(SEND_TIMEOUT_MS));
  }

  async function reportLoss(): Promise<void> {
    const loss = await getMarks().findLoss();
    const reportedMs = droppedAtMs;
    if (loss === undefined && reportedMs === undefined) return;
    const agoMs = Math.floor(performance.now() - Math.max(loss?.atMs ?? 0, reportedMs ?? 0));
    const message = { outcomes: [], served: [], uses_lost_ms_ago: agoMs };
    try {
      await bus.request(estateRecordRequestOutcomes, message, startCall(LOSS_TIMEOUT_MS));
      // The store could lose the new epoch too.
      await sendReports([], startCall(LOSS_TIMEOUT_MS));
    } catch {
      // A merger may run without pillar-api.
      return;
    }
    if (droppedAtMs === reportedMs) droppedAtMs = undefined;
    await loss?.forget();
  }

  async function updateMark(): Promise<void> {
    const marks = getMarks();
    if (!marks.isSet()) return;
    const isBehind = urgent.length + messagesInFlight + unsent.size > 0 || droppedAtMs !== undefined;
    await (isBehind ? marks.put() : marks.clear());
  }

  function keep(report: SecretUseReport): void {
    const { master, id, day, is_served, lookups, restart } = report;
    const key = JSON.stringify([master, id, day, is_served, restart?.epoch, lookups.map(toLookupKey)]);
    // The first report has the oldest values, so it reveals every rotation since.
    if (unsent.has(key)) return;
    if (unsent.size < MAX_UNSENT) unsent.set(key, report);
    else if (report.clock !== undefined) droppedAtMs = performance.now();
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
      if (report.lookups.length > 0) await getMarks().put();
    },
    reportLater: keep,
    updateMark,
    reportLoss,
    reportRollback,
    async send(budgetMs = SEND_TIMEOUT_MS) {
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
