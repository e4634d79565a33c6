import { setTimeout as sleep } from 'node:timers/promises';
import type { AuditAnchor } from '@colonnade/contracts';
import { createAnchorCheck } from './compare-anchors.ts';
import { isUnreadable, type LogPart, listLogParts } from './files.ts';
import { CHAIN_START } from './journal.ts';
import type { ChainPoint, Fault, LogPoint, Verification } from './verification.ts';
import { verifyPart, type Walk } from './verify-part.ts';

/** The writer may rotate, compress or remove files during the walk, so the walk is attempted up to this many times. */
const TRIES = 5;
const AGAIN_MS = 100;

/**
 * Walks the hash chain through every file of a log, and compares it with the stream's anchors. If a line was changed,
 * removed, added or moved, the log differs from an anchor, even if its chain was recomputed. If the end was removed,
 * the log is behind an anchor. If the beginning was removed, the chain lacks the removal record that the sink would
 * have written.
 * @param anchors the anchors in `AUDIT_ANCHORS`, oldest first. Read them before this call, because the log keeps
 * growing
 * @returns the results up to the first problem
 * @throws ColonnadeError `not_found` if the directory does not exist
 */
export async function verifyLog(logPath: string, anchors: readonly AuditAnchor[]): Promise<Verification> {
  for (let tried = 1; ; tried += 1) {
    const parts = await listLogParts(logPath);
    const result = await walkParts(logPath, parts, anchors);
    if (result.fault === undefined || tried === TRIES) return result;
    await sleep(AGAIN_MS);
    if (JSON.stringify(await listLogParts(logPath)) === JSON.stringify(parts)) return result;
  }
}

async function walkParts(
  logPath: string,
  parts: readonly LogPart[],
  anchors: readonly AuditAnchor[],
): Promise<Verification> {
  const check = createAnchorCheck(anchors);
  const walk: Walk = { before: undefined, opened: undefined, gone: undefined, removals: new Set(), check };
  const result: Verification = {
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
      walk.before = await verifyPart(part, part === parts.at(-1), walk, result);
    } catch (thrown) {
      if (!isUnreadable(thrown)) throw thrown;
      result.fault = { file: part.name, line: 0, seq: walk.before?.seq ?? 0, what: 'file_unreadable' };
    }
    if (result.fault !== undefined) break;
  }
  result.begins = pointOf(walk.opened);
  result.ends = pointOf(walk.before);
  result.fault ??= judgeBeginning(walk) ?? check.judge(logPath, walk, result);
  result.anchors = check.met();
  result.olderAnchors = check.passedOver();
  return result;
}

/** Checks that the sink itself removed the missing oldest files, and recorded that in the files that are kept. */
function judgeBeginning({ opened, gone, removals }: Walk): Fault | undefined {
  if (opened !== undefined && (opened.head === CHAIN_START || removals.has(opened.head))) return undefined;
  if (gone !== undefined) return { ...gone, what: 'file_missing' };
  if (opened === undefined) return undefined;
  const detail = 'earlier records are missing, and audit-sink did not record their removal';
  return { file: opened.file, line: 0, seq: opened.seq, what: 'beginning_missing', detail };
}

function pointOf(place: ChainPoint | undefined): LogPoint | undefined {
  if (place === undefined) return undefined;
  return { seq: place.seq, time: new Date(Number(place.storedAtNs / 1_000_000n)).toISOString() };
}
