// Decides which kept records remain and which files they go into, without any I/O.
import type { KeptFile } from '@colonnade/audit-log';
import { DAY_MS } from '@colonnade/contracts/time';
import { type LatestSizes, sumSizes } from './records.ts';
import { listSubjects } from './rules.ts';

export type KeptLimits = {
  maxBytes: number;
  /** 0 for no limit. */
  maxAgeDays: number;
};

export type Origin = Pick<KeptFile, 'stream' | 'from_seq' | 'to_seq' | 'rotated_ms' | 'end_ms' | 'is_proven'>;

/** A kept file, or the records chosen from a rotated file. */
export type Part = {
  origin: Origin;
  changeBytes: number;
  latest: LatestSizes;
  /** A damaged file is never rewritten, because that would hide the damage. */
  isDamaged?: boolean;
};

/** `dropped` holds the keys of the part's records that are left out. */
export type PlannedPart<T> = { part: T; dropped: Set<string>; bytes: number };

export type KeptPlan<T> = {
  /** The parts of each file, oldest first. */
  groups: PlannedPart<T>[][];
  /** The newest part that was removed whole. */
  lastRemoved: T | undefined;
  /** The newest part that lost records to the size limit. */
  lastOverflowed: T | undefined;
};

/** Lookups have a share of their own, so that they can't displace changes. */
const LATEST_SHARE = 0.25;
/** The newest file is rewritten whenever records are added, so it must stay small. */
const MAX_MERGED_BYTES = 16 * 1024 * 1024;
const MIN_FILES_AT_LIMIT = 16;
const YEAR_DAYS = 366;

export function getShares(maxBytes: number): { changeBytes: number; latestBytes: number } {
  return { changeBytes: maxBytes * (1 - LATEST_SHARE), latestBytes: maxBytes * LATEST_SHARE };
}

/** @param nowMs undefined while the date is in doubt, so that nothing expires */
export function hasExpired(timeMs: number, maxAgeDays: number, nowMs: number | undefined): boolean {
  return nowMs !== undefined && maxAgeDays > 0 && nowMs - timeMs > maxAgeDays * DAY_MS;
}

/** @param parts oldest first */
export function planKeptFiles<T extends Part>(
  parts: readonly T[],
  limits: KeptLimits,
  nowMs: number | undefined,
): KeptPlan<T> {
  const shares = getShares(limits.maxBytes);
  const current = parts.filter(({ origin }) => !hasExpired(origin.rotated_ms, limits.maxAgeDays, nowMs));
  let changeBytes = 0;
  const overflowIndex = current.findLastIndex((part) => {
    changeBytes += part.changeBytes;
    return changeBytes > shares.changeBytes;
  });
  const remaining = new Set(current.slice(overflowIndex + 1));
  const planned = dropReplaced([...remaining]);
  const lastTrimmed = dropOldestLatest(planned, shares.latestBytes);
  return {
    groups: groupNeighbors(planned, limits),
    lastRemoved: parts.findLast((part) => !remaining.has(part)),
    lastOverflowed: lastTrimmed ?? current[overflowIndex],
  };
}

/** Only the last part can replace records, because the earlier ones were compared when they were added. */
function dropReplaced<T extends Part>(parts: readonly T[]): PlannedPart<T>[] {
  const newest = parts.at(-1);
  const covered = new Set(newest?.latest.keys().flatMap(listSubjects));
  return parts.map((part) => {
    const planned = { part, dropped: new Set<string>(), bytes: part.changeBytes + sumSizes(part.latest) };
    if (part === newest) return planned;
    for (const [key, size] of part.latest)
      if (listSubjects(key).every((subject) => covered.has(subject))) dropRecord(planned, key, size);
    return planned;
  });
}

/** Returns the newest part that lost a record. */
function dropOldestLatest<T extends Part>(parts: readonly PlannedPart<T>[], maxBytes: number): T | undefined {
  let excess = parts.reduce((sum, { part, bytes }) => sum + bytes - part.changeBytes, -maxBytes);
  let lastTrimmed: T | undefined;
  for (const planned of parts) {
    for (const [key, size] of planned.part.latest) {
      if (excess <= 0) return lastTrimmed;
      if (planned.dropped.has(key)) continue;
      dropRecord(planned, key, size);
      excess -= size;
      lastTrimmed = planned.part;
    }
  }
  return lastTrimmed;
}

function dropRecord(planned: PlannedPart<unknown>, key: string, size: number): void {
  planned.dropped.add(key);
  planned.bytes -= size;
}

function groupNeighbors<T extends Part>(parts: readonly PlannedPart<T>[], limits: KeptLimits) {
  const groups: PlannedPart<T>[][] = [];
  for (const planned of parts.filter(({ bytes }) => bytes > 0)) {
    const group = groups.at(-1);
    if (group !== undefined && canJoin(group, planned, limits)) group.push(planned);
    else groups.push([planned]);
  }
  return groups;
}

function canJoin(group: readonly PlannedPart<Part>[], next: PlannedPart<Part>, limits: KeptLimits): boolean {
  const first = group[0]?.part;
  const last = group.at(-1)?.part;
  if (first === undefined || last === undefined || first.isDamaged || next.part.isDamaged) return false;
  const { origin } = next.part;
  // A file expires with its oldest records, so it spans at most a day, and less if the age limit is under a year.
  const maxSpanMs = DAY_MS * Math.min(1, (limits.maxAgeDays || YEAR_DAYS) / YEAR_DAYS);
  const bytes = group.reduce((sum, planned) => sum + planned.bytes, next.bytes);
  return (
    Math.abs(origin.rotated_ms - first.origin.rotated_ms) < maxSpanMs &&
    bytes <= Math.min(MAX_MERGED_BYTES, limits.maxBytes / MIN_FILES_AT_LIMIT) &&
    origin.is_proven === first.origin.is_proven &&
    // Searches rely on sequence numbers increasing within a file.
    origin.stream === last.origin.stream &&
    origin.from_seq > last.origin.to_seq
  );
}
