import { microTime } from '@colonnade/audit';
import { type FileNames, type KnownStretches, removalUri } from '@colonnade/audit-log';
import type { ConsumerState } from '@colonnade/bus';
import { type AuditEvent, encodeText, type Gap, gapEvent, zAuditEvent } from '@colonnade/contracts';
import type { Telemetry } from '../telemetry.ts';
import type { Entry } from './chunk.ts';
import { findUnreportedGap } from './first-record.ts';
import { readLostLines } from './journal-end.ts';
import { type LogFormat, legacyLine } from './line-format.ts';
import type { Removal } from './prune.ts';
import { recover } from './recover.ts';
import { createWriter, type Writer } from './writer.ts';

export type OpenLogOptions = {
  path: string;
  names: FileNames;
  format: LogFormat;
  maxBytes: number;
  sync: boolean;
  known?: KnownStretches;
  /** Whether this process has written the log before. If the log then starts from nothing, it was deleted. */
  isReopened?: boolean;
  onRotated: (file: string) => void;
};

export function gapEntry(
  gap: Omit<Gap, 'backend'>,
  position: { seq: number; storedAtNs: bigint; stream: string },
  format: LogFormat,
): Entry {
  return toEntry(gapEvent({ backend: 'file', ...gap }, position.stream, microTime()), position, format);
}

/**
 * Builds the entry that records which rotated files the sink removed, so that the rest of the log can still be verified
 * as complete.
 */
export function removalEntry(
  { keptFrom, from, to }: Removal,
  position: { seq: number; storedAtNs: bigint; stream: string },
  format: LogFormat,
): Entry {
  const gap = { backend: 'file', reason: 'removed_by_rotation', from, to, count: to - from + 1 } as const;
  const event = { ...gapEvent(gap, position.stream, microTime()), requestURI: removalUri(keptFrom) };
  return toEntry(event, position, format);
}

function toEntry(event: AuditEvent, position: { seq: number; storedAtNs: bigint }, format: LogFormat): Entry {
  const line = format === 'legacy' ? legacyLine(event) : encodeText(zAuditEvent, event);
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
): Promise<Writer> {
  const { path, names, format } = options;
  const { created, firstSeq } = state.stream;
  const storedAtNs = BigInt(Date.now()) * 1_000_000n;
  const base = { stream: created, seq: Math.max(state.ackedSeq, firstSeq - 1, 0), storedAtNs };
  const { files, found } = await recover(path, names, base);
  const writer = createWriter(files, {
    ...options,
    onReplaced: telemetry.replaced,
    describeLoss: async (journal, size) => {
      const lost = await readLostLines(journal, size ?? 0);
      if (lost === undefined) return [];
      const gap = { reason: size === undefined ? 'file_gone' : 'file_shrank', ...lost } as const;
      telemetry.gapWritten({ backend: 'file', ...gap });
      return [gapEntry(gap, writer.point(), format)];
    },
  });
  const recoveredPoint = writer.point();
  telemetry.becameWriter(path, found, recoveredPoint.seq);
  const reportGap = async () => {
    const gap = await findUnreportedGap(names, writer.point());
    if (gap === undefined) return;
    if (options.isReopened && gap.reason === 'before_this_file') gap.reason = 'file_gone';
    await writer.append([gapEntry(gap, { ...base, seq: writer.point().seq }, format)]);
    telemetry.gapWritten({ backend: 'file', ...gap });
  };
  try {
    await reportGap();
    if (found === 'shrunk' || found === 'moved') await writer.noteLoss();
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
