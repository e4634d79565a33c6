import { setTimeout as sleep } from 'node:timers/promises';
import type { AuditAnchor } from '@colonnade/contracts';
import { createAnchorMatcher } from './compare-anchors.ts';
import { isUnreadableFileError, type LogSegment, listLogSegments } from './files.ts';
import { CHAIN_START } from './journal.ts';
import type { ChainPoint, ChainViolation, LogVerificationResult, SequenceAndTime } from './verification.ts';
import { verifyKeptRecords } from './verify-kept.ts';
import { type VerificationWalkState, verifySegment } from './verify-segment.ts';

/** The writer may rotate, compress or remove files during the walk, so the walk is attempted up to this many times. */
const MAX_ATTEMPTS = 5;
const RETRY_DELAY_MS = 100;

/**
 * Walks the hash chain through every file of a log, and compares it with the stream's anchors. If a line was changed,
 * removed, added or moved, the log differs from an anchor, even if its chain was recomputed. If the end was removed,
 * the log is behind an anchor. If the beginning was removed, the chain lacks the removal record that the sink would
 * have written. The chain also vouches for the kept records.
 * @param anchors the anchors in `AUDIT_ANCHORS`, oldest first. Read them before this call, because the log keeps
 * growing
 * @returns the results up to the first problem
 * @throws ColonnadeError `not_found` if the directory does not exist
 */
export async function verifyLog(
  logPath: string,
  anchors: readonly AuditAnchor[],
): Promise<LogVerificationResult> {
  for (let attempt = 1; ; attempt += 1) {
    const parts = await listLogSegments(logPath);
    const result = await walkParts(logPath, parts, anchors);
    if (result.fault === undefined) return { ...result, ...(await verifyKeptRecords(logPath)) };
    if (attempt === MAX_ATTEMPTS) return result;
    await sleep(RETRY_DELAY_MS);
    if (JSON.stringify(await listLogSegments(logPath)) === JSON.stringify(parts)) return result;
  }
}

async function walkParts(
  logPath: string,
  parts: readonly LogSegment[],
  anchors: readonly AuditAnchor[],
): Promise<LogVerificationResult> {
  const anchorCheck = createAnchorMatcher(anchors);
  const walk: VerificationWalkState = {
    previousEnd: undefined,
    logStart: undefined,
    firstMissing: undefined,
    removals: new Set(),
    anchorCheck,
  };
  const result: LogVerificationResult = {
    lines: 0,
    anchors: 0,
    olderAnchors: 0,
    withoutLog: [],
    begins: undefined,
    ends: undefined,
    fault: undefined,
  };
  for (const part of parts) {
    try {
      walk.previousEnd = await verifySegment(part, part === parts.at(-1), walk, result);
    } catch (error) {
      if (!isUnreadableFileError(error)) throw error;
      result.fault = { file: part.name, line: 0, seq: walk.previousEnd?.seq ?? 0, what: 'file_unreadable' };
    }
    if (result.fault !== undefined) break;
  }
  result.begins = toLogPoint(walk.logStart);
  result.ends = toLogPoint(walk.previousEnd);
  result.fault ??= checkLogStart(walk) ?? anchorCheck.findViolation(logPath, walk, result);
  result.anchors = anchorCheck.countMatched();
  result.olderAnchors = anchorCheck.countPredating();
  return result;
}

/** Checks that the sink itself removed the missing oldest files, and recorded that in the files that are kept. */
function checkLogStart({
  logStart,
  firstMissing,
  removals,
}: VerificationWalkState): ChainViolation | undefined {
  if (logStart !== undefined && (logStart.head === CHAIN_START || removals.has(logStart.head)))
    return undefined;
  if (firstMissing !== undefined) return { ...firstMissing, what: 'file_missing' };
  if (logStart === undefined) return undefined;
  const detail = 'earlier records are missing, and audit-sink did not record their removal';
  return { file: logStart.file, line: 0, seq: logStart.seq, what: 'beginning_missing', detail };
}

function toLogPoint(point: ChainPoint | undefined): SequenceAndTime | undefined {
  if (point === undefined) return undefined;
  return { seq: point.seq, time: new Date(Number(point.storedAtNs / 1_000_000n)).toISOString() };
}
