import { readFile } from 'node:fs/promises';
import { listLogSegments, verifyLog } from '@colonnade/audit-log';
import { AUDIT_STREAM } from '@colonnade/contracts';
import { readAnchors, readStreamInfo } from '@colonnade/test-support/streams';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { NatsConnection } from '@nats-io/transport-node';
import { type RunHistory, recordViolation } from '../history.ts';

const DRAIN_TIMEOUT_MS = 60_000;

/**
 * Checks that every record the stream acknowledged is in the file exactly once. Each sequence number must appear in the
 * chain, the chain must match the file and the anchors, and every request whose response promised a record must have
 * exactly one.
 * @returns the number of lines in the log
 */
export async function checkAuditLog(
  history: RunHistory,
  observer: NatsConnection,
  logPath: string,
): Promise<number> {
  const readState = async () => (await readStreamInfo(observer, AUDIT_STREAM)).state;
  // Hooks from the last generations may still be producing records, so retry if any arrive during the check.
  const checkIfDrained = async () => {
    const { messages, last_seq } = await readState();
    if (messages > 0) return undefined;
    const attemptHistory: RunHistory = { ...history, violations: [] };
    const { fault } = await verifyLog(logPath, await readAnchors(observer));
    if (fault !== undefined) recordViolation(attemptHistory, 'audit log', JSON.stringify(fault));
    await checkJournal(attemptHistory, logPath, last_seq);
    const lines = await checkAuditRecords(attemptHistory, logPath);
    return (await readState()).last_seq === last_seq
      ? { lines, violations: attemptHistory.violations }
      : undefined;
  };
  const { lines, violations } = await waitFor('AUDIT to be drained', checkIfDrained, {
    limitMs: DRAIN_TIMEOUT_MS,
  }).catch((error: Error) => ({ lines: 0, violations: [{ kind: 'audit log', detail: error.message }] }));
  history.violations.push(...violations);
  return lines;
}

/** Returns the lines of each file, oldest first. A long run on a fast machine fills more than one. */
async function readLogFiles(logPath: string, kind: 'log' | 'journal'): Promise<string[][]> {
  const files = (await listLogSegments(logPath)).flatMap((part) => part[kind] ?? []);
  return await Promise.all(files.map(async (file) => (await readFile(file, 'utf8')).match(/[^\n]+/gu) ?? []));
}

/** Checks that the journal has every sequence number in the stream exactly once, with no gaps. */
export async function checkJournal(history: RunHistory, logPath: string, lastSeq: number): Promise<void> {
  const lines = (await readLogFiles(logPath, 'journal')).flatMap(([_header, ...entries]) => entries);
  let seq = 0;
  for (const line of lines) {
    const [kind, entrySeq] = line.split(' ');
    // Skip a partial entry whose message continues on later lines, and a record that only starts a file.
    if (kind === 'p' || Number(entrySeq) === 0) continue;
    if (Number(entrySeq) !== seq + 1)
      recordViolation(history, 'audit log', `sequence ${entrySeq} after ${seq}`);
    seq = Number(entrySeq);
  }
  if (seq !== lastSeq)
    recordViolation(history, 'audit log', `the journal ends at ${seq}, but the stream ends at ${lastSeq}`);
}

/** A record waits up to this long for its acknowledgment, and may be resent this long after NATS is back. */
const RESEND_WINDOW_MS = 10_000;

type AuditLine = {
  auditID: string;
  stage: string;
  requestURI: string;
  requestReceivedTimestamp: string;
  stageTimestamp: string;
  annotations?: Record<string, string>;
};

/** @returns the number of lines in the log */
export async function checkAuditRecords(history: RunHistory, logPath: string): Promise<number> {
  const lines = (await readLogFiles(logPath, 'log')).flat().map((line) => JSON.parse(line) as AuditLine);
  const timestampsByRecord = new Map<string, number[]>();
  for (const { auditID, stage, requestURI, requestReceivedTimestamp, stageTimestamp } of lines) {
    // crypto-kms records carry the ID of the original request, which may call crypto-kms twice.
    const record = `${auditID} ${stage} ${requestURI} ${requestReceivedTimestamp}`;
    timestampsByRecord.set(record, [...(timestampsByRecord.get(record) ?? []), Date.parse(stageTimestamp)]);
  }
  for (const [record, timestamps] of timestampsByRecord) {
    if (timestamps.length > 1 && !isNearNatsRestart(history, timestamps))
      recordViolation(history, 'record twice', `${record}: ${timestamps.length} times`);
  }
  const loggedStages = new Set(
    [...timestampsByRecord.keys()].map((record) => record.split(' ').slice(0, 2).join(' ')),
  );
  for (const { auditId, stages: promisedStages, description } of history.auditedRequests) {
    for (const stage of promisedStages) {
      if (!loggedStages.has(`${auditId} ${stage}`))
        recordViolation(history, 'lost record', `${stage} of ${description}, ${auditId}`);
    }
  }
  checkMergeRecords(history, lines);
  return lines.length;
}

/** Checks that each pillar a master received has its own record, with the minion and the clock. */
function checkMergeRecords(history: RunHistory, lines: readonly AuditLine[]): void {
  const records = Map.groupBy(
    lines,
    (line) => `${line.requestURI} at clock ${line.annotations?.['colonnade/clock']}`,
  );
  const merges = Map.groupBy(history.merges, ({ minion, clock }) => `/bridge/${minion} at clock ${clock}`);
  for (const [merge, { length }] of merges) {
    const { size } = new Set(records.get(merge)?.map(({ auditID }) => auditID));
    if (size < length) recordViolation(history, 'lost record', `${merge}: ${length} merges, ${size} records`);
  }
}

/**
 * Whether a NATS restart explains a duplicate. After a restart, NATS remembers only the IDs of messages that it still
 * holds, and AUDIT drops messages once they are in the file.
 */
function isNearNatsRestart({ natsStoppedAtMs }: RunHistory, timestamps: readonly number[]): boolean {
  const from = Math.min(...timestamps) - RESEND_WINDOW_MS;
  const to = Math.max(...timestamps) + RESEND_WINDOW_MS;
  return natsStoppedAtMs.some((ms) => ms >= from && ms <= to);
}
