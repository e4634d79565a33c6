import { setTimeout as sleep } from 'node:timers/promises';
import type { AuditAnchor } from '@colonnade/contracts';
import { createAnchorCheck } from './compare-anchors.ts';
import { isUnreadable, type LogPart, listLogParts } from './files.ts';
import { CHAIN_START } from './journal.ts';
import type { ChainPoint, Fault, LogPoint, Verification } from './verification.ts';
import { verifyPart, type Walk } from './verify-part.ts';

/** A writer rotates, compresses and removes files while they are read, so the walk starts over this often. */
const TRIES = 5;
const AGAIN_MS = 100;

/**
 * Walks the hash chain over every file of a log, and compares it with the anchors of the stream. A log with a changed,
 * removed, added or moved line differs from an anchor, even if its chain was computed again. A log without its end is
 * behind an anchor. A log without its beginning lacks the record of a removal, which the sink writes into the chain.
 * @param anchors as stored in `AUDIT_ANCHORS`, oldest first; read them before this call, since the log grows
 * @returns what was found up to the first fault
 * @throws ColonnadeError `not_found` when there is no such folder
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
