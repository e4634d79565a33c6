import path from 'node:path';
import { type AuditAnchor, plural } from '@colonnade/contracts';
import type { ChainPoint, Fault, Verification } from './verification.ts';

/** Tracks which anchors have been matched during verification, and reports the unmatched ones at the end. */
export type AnchorCheck = {
  /**
   * Compares a point in the chain with the anchors.
   * @param opening true if the point starts a file or follows a gap. An anchor there may belong to the earlier records,
   * so a different head is not an error
   */
  pass(place: ChainPoint, at: { file: string; line: number }, opening?: boolean): void;
  /** Notes that the first log file starts with a record saying that earlier records are stored elsewhere. */
  beginsAfter(place: ChainPoint): void;
  /** Notes that a gap record skips from one sequence number to another, declaring the records in between lost. */
  leaps(from: ChainPoint, to: number): void;
  met(): number;
  /** The number of anchors that predate the log. Valid only after `judge`. */
  passedOver(): number;
  /** Returns the first anchor that is missing or differs. Call this after the walk has ended. */
  judge(
    logPath: string,
    walk: { opened: ChainPoint | undefined; before: ChainPoint | undefined },
    result: Verification,
  ): Fault | undefined;
};

/**
 * Anchors must be in the order of the records they cover. Rotation removes old files, so anchors before the first match
 * may predate the log, unless their sequence number and time fall inside it. Every anchor after the first match must
 * match too. The log may be ahead of the last anchor but never behind it, because only synced records are anchored.
 */
export function createAnchorCheck(anchors: readonly AuditAnchor[]): AnchorCheck {
  const keyOf = (stream: string, seq: number, head: string) => `${stream} ${seq} ${head}`;
  const wanted = new Map(anchors.map((a) => [keyOf(a.stream_created, a.seq, a.chain), a]));
  const anchored = new Set(anchors.map((a) => `${a.stream_created} ${a.seq}`));
  const met = new Set<string>();
  const passed = new Map<string, { file: string; line: number }>();
  const leaps: { stream: string; from: number; to: number }[] = [];
  let begun: ChainPoint | undefined;
  let older = 0;
  const isInGap = ({ stream_created, seq }: AuditAnchor) =>
    leaps.some(({ stream, from, to }) => stream === stream_created && seq > from && seq <= to);
  return {
    pass({ stream, seq, head }, at, opening = false) {
      const place = `${stream} ${seq}`;
      if (!anchored.has(place)) return;
      const key = keyOf(stream, seq, head);
      if (wanted.has(key)) met.add(key);
      else if (!opening && !passed.has(place)) passed.set(place, at);
    },
    beginsAfter(place) {
      begun = place;
    },
    leaps({ stream, seq }, to) {
      leaps.push({ stream, from: seq, to });
    },
    met: () => met.size,
    passedOver: () => older,
    judge(logPath, { opened, before: end }, result) {
      const all = [...wanted];
      const first = all.findIndex(([key]) => met.has(key));
      const missed = all.flatMap(([key, anchor], i) =>
        met.has(key) || (i < first && isOlder(anchor, opened)) ? [] : [anchor],
      );
      older = all.length - met.size - missed.length;
      const differing = missed.find((a) => passed.has(`${a.stream_created} ${a.seq}`));
      const place = differing && passed.get(`${differing.stream_created} ${differing.seq}`);
      if (differing !== undefined && place !== undefined) {
        return { ...place, seq: differing.seq, what: 'anchor_differs' };
      }
      const file = path.basename(logPath);
      // Report unexplained losses first, so that a declared gap cannot hide them.
      const missing = first >= 0 ? (missed.find((a) => !isInGap(a)) ?? missed[0]) : findAhead(missed, end);
      if (missing !== undefined) return missingAnchor(file, missing, end, isInGap(missing));
      if (first >= 0 || all.length === 0 || result.lines === 0) return undefined;
      const newest = missed.at(-1);
      // The log was started on an empty disk after the last anchor, as its gap record shows.
      if (newest?.stream_created === begun?.stream && (newest?.seq ?? 0) <= (begun?.seq ?? -1)) {
        older = all.length;
        return undefined;
      }
      const detail = `${plural(all.length, 'the only anchor does not match', `none of the ${all.length} anchors matches`)} the log`;
      return { file, line: 0, seq: end?.seq ?? 0, what: 'no_anchor_agrees', detail };
    },
  };
}

/**
 * Whether an anchor predates the start of the log. An anchor with a higher sequence number in the same stream can still
 * be older if the number was reused, so its time is checked too.
 */
function isOlder({ stream_created, seq, time }: AuditAnchor, opened: ChainPoint | undefined): boolean {
  if (opened === undefined || stream_created !== opened.stream || seq <= opened.seq) return true;
  return BigInt(Date.parse(time)) * 1_000_000n < opened.storedAtNs;
}

/**
 * Returns the newest anchor if it is ahead of the log. Older anchors are ignored, because they may belong to files that
 * rotation removed.
 */
function findAhead(anchors: readonly AuditAnchor[], end: ChainPoint | undefined): AuditAnchor | undefined {
  const newest = anchors.at(-1);
  if (end === undefined || newest === undefined) return newest;
  return newest.stream_created === end.stream && newest.seq > end.seq ? newest : undefined;
}

function missingAnchor(
  file: string,
  anchor: AuditAnchor,
  end: ChainPoint | undefined,
  leapt: boolean,
): Fault {
  const { seq, stream_created: stream } = anchor;
  const elsewhere = end !== undefined && stream !== end.stream ? ` of the stream created at ${stream}` : '';
  const within = elsewhere === '' && end !== undefined && end.seq >= seq;
  const gone = leapt
    ? 'a gap record says that these records are lost'
    : 'no record ends at this sequence number';
  const ends = within ? gone : `the log ends at ${end?.seq ?? 0}`;
  const detail = `${ends}, but an anchor exists for ${seq}${elsewhere}`;
  return { file, line: 0, seq, what: 'anchor_missing', detail };
}
