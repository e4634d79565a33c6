import { readFile } from 'node:fs/promises';
import { verifyLog } from '@colonnade/audit-log';
import { AUDIT_STREAM } from '@colonnade/contracts';
import type { NatsConnection } from '@nats-io/transport-node';
import { waitFor } from '../../support/wait-for.ts';
import { type History, violate } from '../history.ts';
import { readAnchors, readStreamInfo } from './streams.ts';

const DRAIN_LIMIT_MS = 60_000;

/**
 * What the stream acknowledged stands in the file exactly once: each of its sequences has its place in the chain, the
 * chain fits file and anchors, and every request whose answer promised it is on record, once.
 * @returns how many lines there are
 */
export async function checkAuditLog(
  history: History,
  witness: NatsConnection,
  logPath: string,
): Promise<number> {
  const readState = async () => (await readStreamInfo(witness, AUDIT_STREAM)).state;
  // The hooks of the last generations are still being recorded. A look counts only if no record came during it.
  const look = async () => {
    const { messages, last_seq } = await readState();
    if (messages > 0) return undefined;
    const found: History = { ...history, violations: [] };
    const { fault } = await verifyLog(logPath, await readAnchors(witness));
    if (fault !== undefined) violate(found, 'audit log', JSON.stringify(fault));
    await checkJournal(found, `${logPath}.chain`, last_seq);
    const lines = await checkRecords(found, logPath);
    return (await readState()).last_seq === last_seq ? { lines, violations: found.violations } : undefined;
  };
  const { lines, violations } = await waitFor('AUDIT to be drained', look, { limitMs: DRAIN_LIMIT_MS }).catch(
    (error: Error) => ({ lines: 0, violations: [{ kind: 'audit log', detail: error.message }] }),
  );
  history.violations.push(...violations);
  return lines;
}

/** Every sequence of the stream once, without a hole. */
export async function checkJournal(history: History, file: string, lastSeq: number): Promise<void> {
  const [, ...lines] = (await readFile(file, 'utf8')).trimEnd().split('\n');
  let seq = 0;
  for (const line of lines) {
    const [kind, at] = line.split(' ');
    // One that is followed by more of the same message, or a record that only opens a file.
    if (kind === 'p' || Number(at) === 0) continue;
    if (Number(at) !== seq + 1) violate(history, 'audit log', `sequence ${at} after ${seq}`);
    seq = Number(at);
  }
  if (seq !== lastSeq) violate(history, 'audit log', `it ends at ${seq}, the stream at ${lastSeq}`);
}

/** A record waits for its acknowledgement so long, and is stored again so long after NATS is back, milliseconds. */
const AROUND_MS = 10_000;

type Line = {
  auditID: string;
  stage: string;
  requestURI: string;
  requestReceivedTimestamp: string;
  stageTimestamp: string;
  annotations?: Record<string, string>;
};

/** @returns how many lines the log has */
export async function checkRecords(history: History, logPath: string): Promise<number> {
  const lines = (await readFile(logPath, 'utf8'))
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  const times = new Map<string, number[]>();
  for (const { auditID, stage, requestURI, requestReceivedTimestamp, stageTimestamp } of lines) {
    // What the KMS records of a request bears the id of that request, which may ask it twice.
    const record = `${auditID} ${stage} ${requestURI} ${requestReceivedTimestamp}`;
    times.set(record, [...(times.get(record) ?? []), Date.parse(stageTimestamp)]);
  }
  for (const [record, at] of times) {
    if (at.length > 1 && !wasForgotten(history, at))
      violate(history, 'record twice', `${record}: ${at.length} times`);
  }
  const known = new Set([...times.keys()].map((record) => record.split(' ').slice(0, 2).join(' ')));
  for (const { auditId, stages: promised, what } of history.recorded) {
    for (const stage of promised) {
      if (!known.has(`${auditId} ${stage}`))
        violate(history, 'lost record', `${stage} of ${what}, ${auditId}`);
    }
  }
  checkMergeRecords(history, lines);
  return lines.length;
}

/** Each pillar that a master got has a record of its own, with the minion and the clock. */
function checkMergeRecords(history: History, lines: readonly Line[]): void {
  const records = Map.groupBy(
    lines,
    (line) => `${line.requestURI} at clock ${line.annotations?.['colonnade/clock']}`,
  );
  const merges = Map.groupBy(history.merges, ({ minion, clock }) => `/bridge/${minion} at clock ${clock}`);
  for (const [merge, { length }] of merges) {
    const { size } = new Set(records.get(merge)?.map(({ auditID }) => auditID));
    if (size < length) violate(history, 'lost record', `${merge}: ${length} merges, ${size} records`);
  }
}

/** A NATS that starts knows only the ids of the messages it still has, and AUDIT lets go of those that are in the file. */
function wasForgotten({ natsEndedAtMs }: History, at: readonly number[]): boolean {
  const [from, to] = [Math.min(...at) - AROUND_MS, Math.max(...at) + AROUND_MS];
  return natsEndedAtMs.some((ms) => ms >= from && ms <= to);
}
