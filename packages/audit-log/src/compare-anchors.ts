import path from 'node:path';
import { type AuditAnchor, pluralize } from '@colonnade/contracts';
import type { ChainPoint, ChainViolation, LogVerificationResult } from './verification.ts';

/** Tracks which anchors have been matched during verification, and reports the unmatched ones at the end. */
export type AnchorMatcher = {
  /**
   * Compares a point in the chain with the anchors.
   * @param isOpening true if the point starts a file or follows a gap. An anchor there may belong to the earlier records,
   * so a different head is not an error
   */
  compare(point: ChainPoint, location: { file: string; line: number }, isOpening?: boolean): void;
  /** Records that the first log file starts with a record saying that earlier records are stored elsewhere. */
  recordStart(point: ChainPoint): void;
  /** Records that a gap record skips from one sequence number to another, declaring the records in between lost. */
  recordGap(from: ChainPoint, to: number): void;
  countMatched(): number;
  /** The number of anchors that predate the log. Valid only after `findViolation`. */
  countPredating(): number;
  /** Returns the first anchor that is missing or differs. Call this after the walk has ended. */
  findViolation(
    logPath: string,
    walk: { logStart: ChainPoint | undefined; previousEnd: ChainPoint | undefined },
    result: LogVerificationResult,
  ): ChainViolation | undefined;
};

/**
 * Anchors must be in the order of the records they cover. Rotation removes old files, so anchors before the first match
 * may predate the log, unless their sequence number and time fall inside it. Every anchor after the first match must
 * match too. The log may be ahead of the last anchor but never behind it, because only synced records are anchored.
 */
export function createAnchorMatcher(anchors: readonly AuditAnchor[]): AnchorMatcher {
  const toAnchorKey = (stream: string, seq: number, head: string) => `${stream} ${seq} ${head}`;
  const anchorsByKey = new Map(
    anchors.map((anchor) => [toAnchorKey(anchor.stream_created, anchor.seq, anchor.chain), anchor]),
  );
  const anchoredPositions = new Set(anchors.map((anchor) => `${anchor.stream_created} ${anchor.seq}`));
  const matchedKeys = new Set<string>();
  const mismatchLocations = new Map<string, { file: string; line: number }>();
  const gaps: { stream: string; from: number; to: number }[] = [];
  let startPoint: ChainPoint | undefined;
  let predatingCount = 0;
  const isInGap = ({ stream_created, seq }: AuditAnchor) =>
    gaps.some(({ stream, from, to }) => stream === stream_created && seq > from && seq <= to);
  return {
    compare({ stream, seq, head }, location, isOpening = false) {
      const position = `${stream} ${seq}`;
      if (!anchoredPositions.has(position)) return;
      const key = toAnchorKey(stream, seq, head);
      if (anchorsByKey.has(key)) matchedKeys.add(key);
      else if (!isOpening && !mismatchLocations.has(position)) mismatchLocations.set(position, location);
    },
    recordStart(point) {
      startPoint = point;
    },
    recordGap({ stream, seq }, to) {
      gaps.push({ stream, from: seq, to });
    },
    countMatched: () => matchedKeys.size,
    countPredating: () => predatingCount,
    findViolation(logPath, { logStart, previousEnd: end }, result) {
      const entries = [...anchorsByKey];
      const firstMatchIndex = entries.findIndex(([key]) => matchedKeys.has(key));
      const unmatched = entries.flatMap(([key, anchor], i) =>
        matchedKeys.has(key) || (i < firstMatchIndex && predatesLog(anchor, logStart)) ? [] : [anchor],
      );
      predatingCount = entries.length - matchedKeys.size - unmatched.length;
      const differing = unmatched.find((anchor) =>
        mismatchLocations.has(`${anchor.stream_created} ${anchor.seq}`),
      );
      const location = differing && mismatchLocations.get(`${differing.stream_created} ${differing.seq}`);
      if (differing !== undefined && location !== undefined) {
        return { ...location, seq: differing.seq, what: 'anchor_differs' };
      }
      const file = path.basename(logPath);
      // Report unexplained losses first, so that a declared gap cannot hide them.
      const missing =
        firstMatchIndex >= 0
          ? (unmatched.find((anchor) => !isInGap(anchor)) ?? unmatched[0])
          : findAnchorAhead(unmatched, end);
      if (missing !== undefined) return buildMissingAnchorViolation(file, missing, end, isInGap(missing));
      if (firstMatchIndex >= 0 || entries.length === 0 || result.lines === 0) return undefined;
      const newest = unmatched.at(-1);
      // The log was started on an empty disk after the last anchor, as its gap record shows.
      if (newest?.stream_created === startPoint?.stream && (newest?.seq ?? 0) <= (startPoint?.seq ?? -1)) {
        predatingCount = entries.length;
        return undefined;
      }
      const detail = `${pluralize(entries.length, 'the only anchor does not match', `none of the ${entries.length} anchors matches`)} the log`;
      return { file, line: 0, seq: end?.seq ?? 0, what: 'no_anchor_agrees', detail };
    },
  };
}

/**
 * Whether an anchor predates the start of the log. An anchor with a higher sequence number in the same stream can still
 * be older if the number was reused, so its time is checked too.
 */
function predatesLog({ stream_created, seq, time }: AuditAnchor, logStart: ChainPoint | undefined): boolean {
  if (logStart === undefined || stream_created !== logStart.stream || seq <= logStart.seq) return true;
  return BigInt(Date.parse(time)) * 1_000_000n < logStart.storedAtNs;
}

/**
 * Returns the newest anchor if it is ahead of the log. Older anchors are ignored, because they may belong to files that
 * rotation removed.
 */
function findAnchorAhead(
  anchors: readonly AuditAnchor[],
  end: ChainPoint | undefined,
): AuditAnchor | undefined {
  const newest = anchors.at(-1);
  if (end === undefined || newest === undefined) return newest;
  return newest.stream_created === end.stream && newest.seq > end.seq ? newest : undefined;
}

function buildMissingAnchorViolation(
  file: string,
  anchor: AuditAnchor,
  end: ChainPoint | undefined,
  isInGap: boolean,
): ChainViolation {
  const { seq, stream_created: stream } = anchor;
  const streamSuffix =
    end !== undefined && stream !== end.stream ? ` of the stream created at ${stream}` : '';
  const isWithinLog = streamSuffix === '' && end !== undefined && end.seq >= seq;
  const lossReason = isInGap
    ? 'a gap record says that these records are lost'
    : 'no record ends at this sequence number';
  const explanation = isWithinLog ? lossReason : `the log ends at ${end?.seq ?? 0}`;
  const detail = `${explanation}, but an anchor exists for ${seq}${streamSuffix}`;
  return { file, line: 0, seq, what: 'anchor_missing', detail };
}
