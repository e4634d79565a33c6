import {
  isFinalEvent,
  isUnreadableFileError,
  type LogSegment,
  type ParsedEvent,
  parseAuditEvent,
  parseLogRemovalChainHead,
  readVerifiedLines,
} from '@colonnade/audit-log';
import { type KeptRecord, type LatestSizes, measureRecord, readRecords } from './records.ts';
import { findKeepRule, listSubjects } from './rules.ts';

/** The records to keep from one rotated file. */
export type Selection = {
  changeBytes: number;
  latest: LatestSizes;
  /** Whether every line could be read, matched the journal and was an event. */
  isComplete: boolean;
  /** The chain's head after the last verified line. Reading ends without notice at a damaged journal record. */
  lastHead: string | undefined;
  read(): AsyncGenerator<KeptRecord>;
};

type Candidate = { number: number; size: number; latestKey: string | undefined };

/** How far into the next file to look for the end of a request. */
const LOOKAHEAD_LINES = 10_000;

/** Reads a rotated file and chooses its records. A damaged file gives up those that can still be verified. */
export async function selectRecords(
  segment: LogSegment & { log: string },
  next: LogSegment | undefined,
  signal: AbortSignal,
): Promise<Selection> {
  const finished: Candidate[] = [];
  const unfinished = new Map<string, Candidate>();
  let isComplete = true;
  let lastHead: string | undefined;
  let count = 0;
  const markIncomplete = () => {
    isComplete = false;
  };
  const lines = readVerifiedLines(segment, markIncomplete);
  for await (const { record, bytes } of stopAtDamage(lines, markIncomplete)) {
    signal.throwIfAborted();
    const number = count++;
    lastHead = record.head;
    const parsed = parseAuditEvent(bytes);
    if (!parsed.ok) markIncomplete();
    if (!parsed.ok || (record.kind === 'g' && parseLogRemovalChainHead(parsed.text))) continue;
    const { event } = parsed;
    const rule = findKeepRule(event);
    const candidate = rule && { number, size: measureRecord(bytes), latestKey: rule.latestKey };
    if (isFinalEvent(event)) {
      unfinished.delete(getRequestKey(event));
      if (candidate !== undefined) finished.push(candidate);
    } else if (candidate !== undefined) unfinished.set(getRequestKey(event), candidate);
  }
  await dropFinishedInNextFile(unfinished, next);
  const { numbers, ...sizes } = dropReplaced([...finished, ...unfinished.values()]);
  const read = () => {
    const records = readRecords(segment, (number) => numbers.has(number));
    return isComplete ? records : stopAtDamage(records, () => {});
  };
  return { ...sizes, isComplete, lastHead, read };
}

function getRequestKey({ auditID, requestURI }: ParsedEvent): string {
  return JSON.stringify([auditID, requestURI]);
}

async function dropFinishedInNextFile(unfinished: Map<string, Candidate>, next: LogSegment | undefined) {
  if (unfinished.size === 0 || next?.log === undefined) return;
  let count = 0;
  const lines = readVerifiedLines({ ...next, log: next.log }, () => {});
  for await (const { bytes } of stopAtDamage(lines, () => {})) {
    const parsed = parseAuditEvent(bytes);
    if (parsed.ok && isFinalEvent(parsed.event)) unfinished.delete(getRequestKey(parsed.event));
    if (unfinished.size === 0 || ++count === LOOKAHEAD_LINES) return;
  }
}

function dropReplaced(candidates: Candidate[]) {
  const numbers = new Set<number>();
  const newestFirst = new Map<string, number>();
  const covered = new Set<string>();
  let changeBytes = 0;
  for (const { number, size, latestKey } of candidates.sort((a, b) => b.number - a.number)) {
    if (latestKey === undefined) changeBytes += size;
    else {
      const subjects = listSubjects(latestKey);
      if (subjects.every((subject) => covered.has(subject))) continue;
      for (const subject of subjects) covered.add(subject);
      newestFirst.set(latestKey, size);
    }
    numbers.add(number);
  }
  return { numbers, changeBytes, latest: new Map([...newestFirst].reverse()) };
}

async function* stopAtDamage<T>(items: AsyncIterable<T>, onDamage: () => void): AsyncGenerator<T> {
  try {
    yield* items;
  } catch (error) {
    if (!isUnreadableFileError(error)) throw error;
    onDamage();
  }
}
