import path from 'node:path';
import { getLogFileNames } from './files.ts';
import {
  isKeptFileIntact,
  isKeptFilePresent,
  readKeptIndex,
  type StoredKeptIndex,
  toKeptSegment,
} from './kept-index.ts';
import { findRecordedKeptDigest } from './recorded-digest.ts';
import type { ChainViolation, LogVerificationResult } from './verification.ts';

type KeptVerification = Pick<LogVerificationResult, 'kept' | 'fault'>;

/** audit-sink may replace the index while it is being compared with the log. */
const MAX_ATTEMPTS = 5;

/** Checks the kept records against the log, whose own chain must already have been verified. */
export async function verifyKeptRecords(logPath: string): Promise<KeptVerification> {
  const names = getLogFileNames(logPath);
  const readIndexes = async () => ({
    next: await readKeptIndex(names.nextKeptIndex),
    current: await readKeptIndex(names.keptIndex),
  });
  for (let attempt = 1; ; attempt += 1) {
    const indexes = await readIndexes();
    const result = await verifyIndexes(logPath, indexes);
    const isStable = JSON.stringify(await readIndexes()) === JSON.stringify(indexes);
    if (result.fault === undefined || isStable || attempt === MAX_ATTEMPTS) return result;
  }
}

async function verifyIndexes(
  logPath: string,
  { current, next }: Record<'current' | 'next', StoredKeptIndex | undefined>,
): Promise<KeptVerification> {
  const names = getLogFileNames(logPath);
  const recorded = await findRecordedKeptDigest(logPath, (current ?? next) !== undefined);
  const digest = current?.digest ?? '';
  // audit-sink records the next index before that takes the current one's place.
  const isBeingReplaced = next !== undefined && next.digest === recorded && next.index?.previous === digest;
  const isMismatch = recorded !== undefined && recorded !== digest && !isBeingReplaced;
  if (isMismatch || (current !== undefined && current.index === undefined))
    return { fault: buildViolation(path.relative(names.dir, names.keptIndex), 0, current !== undefined) };
  const files = current?.index?.files ?? [];
  for (const file of [...files, ...((isBeingReplaced && next.index?.files) || [])]) {
    if (await isKeptFileIntact(names, file)) continue;
    const { name } = toKeptSegment(names, file);
    return { fault: buildViolation(name, file.from_seq, isKeptFilePresent(names, file)) };
  }
  if (current?.index === undefined) return { fault: undefined };
  const countLines = (subset: typeof files) => subset.reduce((sum, { lines }) => sum + lines, 0);
  const unprovenFiles = files.filter((file) => recorded === undefined || !file.is_proven);
  return {
    fault: undefined,
    kept: {
      lines: countLines(files),
      unprovenLines: countLines(unprovenFiles),
      tamperedMs: current.index.tampered_ms,
    },
  };
}

function buildViolation(file: string, seq: number, exists: boolean): ChainViolation {
  const detail = exists
    ? 'the kept records differ from what audit-sink wrote'
    : 'kept records are missing, and audit-sink did not record their removal';
  return { file, line: 0, seq, what: exists ? 'kept_changed' : 'kept_missing', detail };
}
