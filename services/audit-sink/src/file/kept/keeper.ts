import { isDeepStrictEqual } from 'node:util';
import {
  getLogFileNames,
  KEPT_FORMAT,
  type KeptIndex,
  type LogSegment,
  listLogSegments,
  parseRotationStamp,
  type RotatedLog,
  readJournalHeader,
} from '@colonnade/audit-log';
import { type JournalEnd, readJournalEnd } from '../journal-end.ts';
import { toChainPoint } from '../recover.ts';
import { createKeptFolder, type FolderState } from './folder.ts';
import { hasExpired, type KeptLimits } from './plan.ts';
import { createRewriter, type ReadablePart, type Rewrite } from './rewrite.ts';
import { selectRecords } from './select.ts';

export type KeeperOptions = KeptLimits & {
  /** If false, no records are added, but those that were kept earlier stay until they reach a limit. */
  isEnabled: boolean;
};

/** A range of sequence numbers that is being removed. `keptFrom` is the chain's head after it. */
export type RemovedRange = {
  from: number;
  to: number;
  keptFrom: string;
  keptIndexDigest?: string | undefined;
};

export type PruneRound = {
  /** Undefined while the date is in doubt, so that nothing is removed by age. */
  nowMs: number | undefined;
  signal: AbortSignal;
  /** Notes in the log that the sink itself is removing the files. */
  recordRemoval(removal: RemovedRange): Promise<void>;
};

export type RecordKeeper = ReturnType<typeof createRecordKeeper>;

/** Stands for a chain's head in a record that removes no rotated file. No log can begin there. */
const NO_HEAD = 'f'.repeat(64);

/** Copies changes, reveals and the latest lookups out of rotated files. Only the holder of the log's lock may do so. */
export function createRecordKeeper(logPath: string, options: KeeperOptions) {
  const names = getLogFileNames(logPath);
  const folder = createKeptFolder(logPath, names);
  const rewrite = createRewriter(names, options);
  let failure: string | undefined;

  /** Runs one replacement of the index, and removes whatever it leaves behind, so that a full disk gets no fuller. */
  const update = async <T>(work: (state: FolderState, index: KeptIndex) => Promise<T>): Promise<T> => {
    const sweep = async () => {
      const state = await folder.read();
      await folder.sweep(state);
      return state;
    };
    try {
      const state = await sweep();
      const result = await work(state, adoptIndex(state));
      await sweep();
      return result;
    } catch (error) {
      failure = (error as NodeJS.ErrnoException).code ?? 'unknown';
      await sweep().catch(() => {});
      throw error;
    }
  };

  return {
    options,
    forget: folder.forget,
    /** The error code of the last round, if it failed. */
    getFailure: () => failure,
    clearFailure() {
      failure = undefined;
    },
    /** Every removal record repeats this digest, because the file with the previous record may be the one to go. */
    async readRecordedDigest(): Promise<string | undefined> {
      await folder.read();
      return folder.getRecordedDigest();
    },
    countBytes: async () =>
      (await folder.read()).index?.files.reduce((sum, { bytes }) => sum + bytes, 0) ?? 0,
    /** Applies the limits to the records that are already kept. */
    trim: ({ nowMs, signal, recordRemoval }: PruneRound) =>
      update(async (state, index) => {
        if (state.index === undefined && state.verdict !== 'tampered') return;
        const result = await rewrite(index.files, [], nowMs, signal);
        const trimmed = applyRewrite(index, result, options, nowMs);
        if (state.verdict === 'proven' && isDeepStrictEqual(trimmed, index)) return;
        const from = index.files[0]?.from_seq ?? 1;
        const range = { from, to: Math.max(from - 1, result.lastRemoved?.origin.to_seq ?? 0) };
        await folder.create();
        await folder.commit(trimmed, (keptIndexDigest) =>
          recordRemoval({ ...range, keptFrom: NO_HEAD, keptIndexDigest }),
        );
      }),
    /**
     * Copies the oldest rotated file's records, and records the file's removal.
     * @returns false if it did neither, because the file has no journal or was copied before
     */
    keep: (rotated: RotatedLog, { nowMs, signal, recordRemoval }: PruneRound) =>
      update(async (_, index) => {
        const journalEnd = rotated.journal === undefined ? undefined : await readJournalEnd(rotated.journal);
        if (journalEnd === undefined) return false;
        const { seq, head, storedAtNs } = toChainPoint(journalEnd);
        const source = { stamp: rotated.stamp, head, end_ms: toMs(storedAtNs) };
        const last = index.source;
        if (last !== undefined && source.stamp <= last.stamp && source.end_ms <= last.end_ms) return false;
        const segments = await listLogSegments(logPath);
        const next = segments[segments.findIndex(({ journal }) => journal === rotated.journal) + 1];
        const part = await readSource(rotated, journalEnd, next, signal);
        const isUnbroken = last?.head === journalEnd.header.head;
        const startMs = isUnbroken ? index.since_ms : toMs(BigInt(journalEnd.header.stored_at_ns));
        const extended = { ...index, source, since_ms: part?.origin.is_proven ? startMs : source.end_ms };
        await folder.create();
        const result = await rewrite(index.files, part ? [part] : [], nowMs, signal);
        await folder.commit(applyRewrite(extended, result, options, nowMs), (keptIndexDigest) =>
          recordRemoval({ from: journalEnd.header.seq + 1, to: seq, keptFrom: head, keptIndexDigest }),
        );
        return true;
      }),
  };
}

const toMs = (nanoseconds: bigint): number => Number(nanoseconds / 1_000_000n);

/** Starts the next index. Its digest will vouch for it, so it must carry any doubt about the current one. */
function adoptIndex({ index, digest, verdict }: FolderState): KeptIndex {
  const adopted: KeptIndex = { format: KEPT_FORMAT, since_ms: 0, files: [], ...index, previous: digest };
  if (verdict === 'proven') return adopted;
  const files = adopted.files.map((file) => ({ ...file, is_proven: false }));
  if (verdict === 'unproven') return { ...adopted, files };
  return { ...adopted, files, since_ms: adopted.source?.end_ms ?? 0, tampered_ms: Date.now() };
}

/** Returns undefined if another program has moved or deleted the log. */
async function readSource(
  { stamp, gz, log = gz, journal }: RotatedLog,
  journalEnd: JournalEnd,
  next: LogSegment | undefined,
  signal: AbortSignal,
): Promise<ReadablePart | undefined> {
  if (log === undefined) return undefined;
  const segment = { name: stamp, log, journal };
  const {
    isComplete,
    lastHead = journalEnd.header.head,
    ...selection
  } = await selectRecords(segment, next, signal);
  const { stream, seq, head, storedAtNs } = toChainPoint(journalEnd);
  // A file that was rewritten along with its journal no longer leads to the next one.
  const nextHeader = next?.journal === undefined ? undefined : await readJournalHeader(next.journal);
  const origin = {
    stream,
    from_seq: journalEnd.header.seq + 1,
    to_seq: seq,
    rotated_ms: parseRotationStamp(stamp),
    end_ms: toMs(storedAtNs),
    is_proven: isComplete && lastHead === head && nextHeader?.head === head,
  };
  return { ...selection, origin };
}

function applyRewrite(
  { overflow: previousOverflow, tampered_ms: tamperedMs, ...index }: KeptIndex,
  { files, lastRemoved, lastOverflowed }: Rewrite,
  { maxBytes, maxAgeDays }: KeptLimits,
  nowMs: number | undefined,
): KeptIndex {
  // A limit of 0 discards everything on purpose, which also ends these reports.
  const matters = (timeMs: number) => maxBytes > 0 && !hasExpired(timeMs, maxAgeDays, nowMs);
  const overflow = lastOverflowed
    ? { max_bytes: maxBytes, rotated_ms: lastOverflowed.origin.rotated_ms }
    : previousOverflow;
  const lookupsSinceMs = Math.max(
    index.lookups_since_ms ?? previousOverflow?.rotated_ms ?? 0,
    lastOverflowed?.origin.end_ms ?? 0,
  );
  return {
    ...index,
    files,
    since_ms: Math.max(index.since_ms, lastRemoved?.origin.end_ms ?? 0),
    ...(lookupsSinceMs > 0 && { lookups_since_ms: lookupsSinceMs }),
    ...(overflow?.max_bytes === maxBytes && matters(overflow.rotated_ms) && { overflow }),
    ...(tamperedMs !== undefined && matters(tamperedMs) && { tampered_ms: tamperedMs }),
  };
}
