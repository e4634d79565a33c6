import path from 'node:path';
import type { LogFileNames } from '@colonnade/audit-log';
import type { Bus } from '@colonnade/bus';
import { auditAnchorSubject, ColonnadeError, encode, startCall, zAuditAnchor } from '@colonnade/contracts';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { NextRound } from '@colonnade/service-kit/jobs';
import type { Telemetry } from '../telemetry.ts';
import type { RecordKeeper, RemovedRange } from './kept/keeper.ts';
import type { LogFormat } from './line-format.ts';
import type { LogOperationQueue } from './log-operation-queue.ts';
import { buildRemovalEntry } from './open-log.ts';
import {
  cacheLatestTimesPerFile,
  pruneRotated,
  type RetentionOptions,
  removePartialCompressedFiles,
} from './prune.ts';
import type { LogWriter } from './writer.ts';

/** Background maintenance of the log. Jobs call `anchor` and `prune`. */
export type Housekeeping = {
  /** Called once the log is open and this process holds its lock. */
  onOpened(writer: Pick<LogWriter, 'getPoint' | 'append' | 'sync'>): void;
  onRotated(file: string): void;
  /**
   * Stores the head of the chain in NATS, where the log's host cannot change it.
   * @throws ColonnadeError `bus_unavailable`
   */
  anchor(): Promise<void>;
  /**
   * Compresses and removes rotated files, and caches the latest times of those that remain.
   * @throws file system errors
   */
  prune(signal: AbortSignal): Promise<NextRound>;
};

const UNTRUSTED_DATE_PAUSE_MS = 3_600_000;
const ANCHOR_BUDGET_MS = 3000;

export function createHousekeeping(options: {
  bus: Pick<Bus, 'publishDurable'>;
  names: LogFileNames;
  retention: RetentionOptions;
  keeper?: RecordKeeper | undefined;
  /** A copy stores no anchors, because its chain differs from the first log's. */
  isCopy?: boolean;
  logName: string;
  format: LogFormat;
  telemetry: Telemetry;
  /** Serializes operations on the log. */
  runExclusive: LogOperationQueue['runExclusive'];
  /** Whether this process may change the files now. */
  isLocked(): boolean;
  /** Wakes the job that calls `prune`. */
  wakePruning(): void;
  /** Without one, files are removed only by count. */
  dateGuard: DateGuard | undefined;
}): Housekeeping {
  const { bus, names, retention, keeper, telemetry, logName, format, runExclusive } = options;
  let writer: Pick<LogWriter, 'getPoint' | 'append' | 'sync'> | undefined;
  let anchoredHead = '';
  let needsDraftCleanup = false;

  const recordRemoval = async (removal: RemovedRange) => {
    const currentWriter = writer;
    if (currentWriter === undefined) throw new ColonnadeError('unavailable', 'the log is not open');
    await runExclusive(async () => {
      await currentWriter.append([buildRemovalEntry(removal, currentWriter.getPoint(), format)]);
      // If the new index survived a power failure and this record didn't, that would look like tampering.
      if (removal.keptIndexDigest !== undefined) await currentWriter.sync();
    });
  };
  return {
    onOpened(newWriter) {
      writer = newWriter;
      needsDraftCleanup = true;
      keeper?.forget();
      options.wakePruning();
    },
    onRotated(file) {
      telemetry.fileRotated(path.basename(file));
      options.wakePruning();
    },
    async anchor() {
      const point = writer?.getPoint();
      if (options.isCopy || point === undefined || point.seq === 0 || point.head === anchoredHead) return;
      const { stream, seq, head } = point;
      const time = new Date().toISOString();
      await bus.publishDurable(
        {
          subject: auditAnchorSubject('file'),
          msgId: `${stream}:${seq}:${head}`,
          payload: encode(zAuditAnchor, { seq, stream_created: stream, chain: head, file: logName, time }),
          allowDuplicate: true,
        },
        startCall(ANCHOR_BUDGET_MS),
      );
      anchoredHead = head;
    },
    async prune(signal) {
      if (writer === undefined || !options.isLocked()) return;
      if (needsDraftCleanup) {
        needsDraftCleanup = false;
        await removePartialCompressedFiles(names).catch(telemetry.pruneFailed);
      }
      const nowMs = options.dateGuard?.trustedNowMs();
      telemetry.filesRemoved(await pruneRotated(names, retention, { nowMs, signal, recordRemoval }, keeper));
      await cacheLatestTimesPerFile(names, signal);
      return nowMs === undefined ? { pauseMs: UNTRUSTED_DATE_PAUSE_MS } : undefined;
    },
  };
}
