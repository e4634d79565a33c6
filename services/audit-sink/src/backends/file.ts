import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { getLogFileNames, type StretchCache } from '@colonnade/audit-log';
import type { Bus } from '@colonnade/bus';
import { auditCopyConsumer, auditFileConsumer, ColonnadeError } from '@colonnade/contracts';
import { acquireFileLock, type FileLock, type LockMonitor, monitorLock } from '@colonnade/service-kit';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { createDeadLetterPublisher } from '../dead-letters.ts';
import { type BatchWriterOptions, createBatchWriter } from '../file/batch-writer.ts';
import { createHousekeeping, type Housekeeping } from '../file/housekeeping.ts';
import type { RecordKeeper } from '../file/kept/keeper.ts';
import { createLogOperationQueue } from '../file/log-operation-queue.ts';
import { openLog } from '../file/open-log.ts';
import type { RetentionOptions } from '../file/prune.ts';
import type { LogWriter } from '../file/writer.ts';
import type { Telemetry } from '../telemetry.ts';
import type { SinkBackend } from './backend.ts';

export type FileBackendOptions = BatchWriterOptions & {
  path: string;
  /** The log is rotated before it would exceed this size. */
  maxBytes: number;
  retention: RetentionOptions;
  keeper?: RecordKeeper;
  fsync: 'always' | 'batch' | 'never';
  /** Whether this is the second log, which has its own consumer. */
  isCopy?: boolean;
  /** The search cache, which is told where routine records are written. */
  stretchCache?: StretchCache;
};

/** `housekeeping` is absent when the log goes to standard output. */
export type LogBackend = SinkBackend & {
  reopen(): Promise<void>;
  housekeeping?: Pick<Housekeeping, 'anchor' | 'prune'>;
};

const NAME = 'file';
/**
 * How long to collect the next batch while the previous one is being written. Larger batches are cheaper, because each
 * costs two syncs and an acknowledgement.
 */
const FILL_MS = 50;

/**
 * Adds a signal that aborts if the lock file is removed, because another process could then create and lock a new file.
 */
function watchLock(lock: FileLock): LockMonitor {
  const monitor = monitorLock(lock.isHeld);
  return {
    ...monitor,
    [Symbol.dispose]() {
      monitor[Symbol.dispose]();
      lock[Symbol.dispose]();
    },
  };
}

/** Writes every record to the log file exactly once, in stream order. Only one replica writes at a time. */
export function createFileBackend(
  options: FileBackendOptions,
  deps: {
    bus: Bus;
    telemetry: Telemetry;
    wakePruning(): void;
    wakeAnchoring?(): void;
    dateGuard?: DateGuard | undefined;
  },
): LogBackend {
  const { bus, telemetry, wakePruning } = deps;
  const consumer = options.isCopy ? auditCopyConsumer : auditFileConsumer;
  const names = getLogFileNames(options.path);
  const publishDeadLetter = createDeadLetterPublisher(bus, NAME, telemetry);
  let heldLock: LockMonitor | undefined;
  const persister = createLogOperationQueue(telemetry, () => {
    if (heldLock?.isHeld() !== true) throw new ColonnadeError('unavailable', `${names.lock} was removed`);
  });
  const housekeeping = createHousekeeping({
    ...options,
    bus,
    names,
    telemetry,
    logName: path.basename(options.path),
    runExclusive: persister.runExclusive,
    isLocked: () => heldLock?.isHeld() === true,
    wakePruning,
    dateGuard: deps.dateGuard,
  });
  const writeBatch = createBatchWriter(options, {
    bus,
    consumer,
    names,
    publishDeadLetter,
    persister,
    telemetry,
  });
  let writer: LogWriter | undefined;
  let isReopened = false;
  const closeWriter = async () => {
    await persister.waitUntilIdle();
    await writer?.close();
    writer = undefined;
  };
  const stepDown = async () => {
    await closeWriter();
    heldLock?.[Symbol.dispose]();
    heldLock = undefined;
  };
  return {
    name: NAME,
    consumer,
    getPullOptions: () => ({
      maxMessages: options.fsync === 'always' ? 1 : 1024,
      maxBytes: 8 * 1024 * 1024,
      waitMs: 2000,
      fillMs: FILL_MS,
    }),
    async run(signal) {
      await mkdir(names.dir, { recursive: true, mode: 0o700 });
      if (heldLock?.lost.aborted === true) {
        telemetry.lockLost(names.lock);
        await stepDown();
      }
      if (heldLock === undefined) {
        const onWait = () => telemetry.waitingForLock(options.path);
        const lock = await acquireFileLock(names.lock, signal, onWait);
        if (lock === undefined) return;
        heldLock = watchLock(lock);
      }
      const state = await bus.readConsumerState(consumer);
      const sync = options.fsync !== 'never';
      // The job runs again after its consumer has failed.
      await closeWriter();
      writer = await openLog(
        { ...options, names, sync, isReopened, onRotated: housekeeping.onRotated },
        state,
        telemetry,
      );
      isReopened = true;
      housekeeping.onOpened(writer);
      deps.wakeAnchoring?.();
    },
    getLostSignal: () => heldLock?.lost ?? AbortSignal.abort(),
    process(batch, signal) {
      if (writer === undefined) throw new ColonnadeError('unavailable', 'the log is not open');
      return writeBatch(writer, batch, signal);
    },
    async shutdown() {
      await persister.waitUntilIdle();
      await housekeeping.anchor().catch(telemetry.anchorFailed);
      await stepDown();
    },
    housekeeping,
    check: persister.check,
    async reopen() {
      const currentWriter = writer;
      if (currentWriter !== undefined) await persister.runExclusive(currentWriter.reopen).catch(() => {});
    },
  };
}
