import { formatMicroTime } from '@colonnade/audit';
import {
  buildKeptIndexAuditId,
  buildLogRemovalUri,
  type LogFileNames,
  type StretchCache,
} from '@colonnade/audit-log';
import type { ConsumerState } from '@colonnade/bus';
import { type AuditEvent, type AuditGap, buildGapEvent, encodeText, zAuditEvent } from '@colonnade/contracts';
import type { Telemetry } from '../telemetry.ts';
import type { LogEntry } from './chunk.ts';
import { readLostRecordRange } from './journal-end.ts';
import type { RemovedRange } from './kept/keeper.ts';
import { formatLegacyLine, type LogFormat } from './line-format.ts';
import { recoverLog } from './recover.ts';
import { findUnreportedGap } from './unreported-gap.ts';
import { createLogWriter, type LogWriter } from './writer.ts';

export type OpenLogOptions = {
  path: string;
  names: LogFileNames;
  format: LogFormat;
  maxBytes: number;
  sync: boolean;
  stretchCache?: StretchCache;
  /** Whether this process has written the log before. If the log then starts from nothing, it was deleted. */
  isReopened?: boolean;
  onRotated: (file: string) => void;
};

export function buildGapEntry(
  gap: Omit<AuditGap, 'backend'>,
  position: { seq: number; storedAtNs: bigint; stream: string },
  format: LogFormat,
): LogEntry {
  return toEntry(
    buildGapEvent({ backend: 'file', ...gap }, position.stream, formatMicroTime()),
    position,
    format,
  );
}

/**
 * Builds the entry that records which rotated files the sink removed, so that the rest of the log can still be verified
 * as complete.
 */
export function buildRemovalEntry(
  { keptFrom, keptIndexDigest, from, to }: RemovedRange,
  position: { seq: number; storedAtNs: bigint; stream: string },
  format: LogFormat,
): LogEntry {
  const gap = { backend: 'file', reason: 'removed_by_rotation', from, to, count: to - from + 1 } as const;
  const event = {
    ...buildGapEvent(gap, position.stream, formatMicroTime()),
    requestURI: buildLogRemovalUri(keptFrom),
    ...(keptIndexDigest !== undefined && { auditID: buildKeptIndexAuditId(keptIndexDigest, to) }),
  };
  return toEntry(event, position, format);
}

function toEntry(
  event: AuditEvent,
  position: { seq: number; storedAtNs: bigint },
  format: LogFormat,
): LogEntry {
  const line = format === 'legacy' ? formatLegacyLine(event) : encodeText(zAuditEvent, event);
  return { kind: 'g', seq: position.seq, storedAtNs: position.storedAtNs, lines: [Buffer.from(line)] };
}

/**
 * Opens the log where the last writer left off, and records any gaps, including those that the last writer had no time
 * to record. A gap is caused by messages that were acknowledged before this file began, by a new stream, or by reused
 * sequence numbers.
 * @throws file system errors
 */
export async function openLog(
  options: OpenLogOptions,
  state: ConsumerState,
  telemetry: Telemetry,
): Promise<LogWriter> {
  const { path, names, format } = options;
  const { created, firstSeq } = state.stream;
  const storedAtNs = BigInt(Date.now()) * 1_000_000n;
  const base = { stream: created, seq: Math.max(state.ackedSeq, firstSeq - 1, 0), storedAtNs };
  const { files, recoveryState } = await recoverLog(path, names, base);
  const writer = createLogWriter(files, {
    ...options,
    onReplaced: telemetry.fileReplaced,
    buildLossEntries: async (journal, size) => {
      const lost = await readLostRecordRange(journal, size ?? 0);
      if (lost === undefined) return [];
      const gap = { reason: size === undefined ? 'file_gone' : 'file_shrank', ...lost } as const;
      telemetry.gapWritten({ backend: 'file', ...gap });
      return [buildGapEntry(gap, writer.getPoint(), format)];
    },
  });
  const recoveredPoint = writer.getPoint();
  telemetry.becameWriter(path, recoveryState, recoveredPoint.seq);
  const reportGap = async () => {
    const gap = await findUnreportedGap(names, writer.getPoint());
    if (gap === undefined) return;
    if (options.isReopened && gap.reason === 'before_this_file') gap.reason = 'file_gone';
    await writer.append([buildGapEntry(gap, { ...base, seq: writer.getPoint().seq }, format)]);
    telemetry.gapWritten({ backend: 'file', ...gap });
  };
  try {
    await reportGap();
    if (recoveryState === 'shrunk' || recoveryState === 'moved') await writer.recordLoss();
    if (recoveredPoint.stream !== created) {
      await writer.startOver(base);
      await reportGap();
    }
    return writer;
  } catch (error) {
    // The next attempt reopens the log.
    await writer.close();
    throw error;
  }
}
