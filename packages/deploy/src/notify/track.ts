// Decides what is news. Time is counted in checks, about one a minute, so that a wrong clock changes nothing.
import type { Observation, ObservedProblem } from './observe.ts';

/** A restart for an upgrade or a backup is over before this many checks have seen it. */
export const CHECKS_TO_REPORT = 3;
export const CHECKS_TO_CLEAR = 3;
/** For a problem that came back after it was reported as fixed. */
const CHECKS_TO_CLEAR_RELAPSE = 30;
/** How long a fixed problem is remembered, and how long a full disk holds back other news in a cluster. */
const CHECKS_PER_HOUR = 60;
const CHECKS_PER_DAY = 24 * CHECKS_PER_HOUR;

export type TrackedProblem = Omit<ObservedProblem, 'detail'> & {
  /** Rises with each check that sees the problem, and falls with each that doesn't. */
  score: number;
  /** The checks in a row that have seen it as urgent. */
  urgentChecks: number;
  absentChecks: number;
  heldChecks: number;
  /** The checks since its last message. */
  silentChecks?: number;
  /** `due`: its message could not be delivered yet. */
  status: 'new' | 'due' | 'reported' | 'fixed';
  reportedUrgency?: ObservedProblem['urgency'];
  isRelapse?: boolean;
  /** This host sent the message, so it also says when the problem is fixed, even if another host sends by then. */
  isOwn?: boolean;
};

/** `lasting` has the urgent problems that are due for their daily reminder. */
export type News = { appeared: TrackedProblem[]; lasting: TrackedProblem[]; fixed: TrackedProblem[] };

export const listMentioned = ({ appeared, lasting, fixed }: News): TrackedProblem[] => [
  ...appeared,
  ...lasting,
  ...fixed,
];

/** Adds one check to the history. */
export function trackProblems(previous: readonly TrackedProblem[], seen: Observation): TrackedProblem[] {
  // Urgent problems come first, and the first one with a key stands for the others.
  const current = new Map(seen.problems.toReversed().map((problem) => [problem.key, problem]));
  const known = new Map(previous.map((problem) => [problem.key, problem]));
  return [...new Set([...known.keys(), ...seen.problems.map(({ key }) => key)])].flatMap((key) => {
    const before = known.get(key);
    const now = current.get(key);
    if (now) return recordPresence(before, now);
    if (before === undefined) return [];
    return seen.isHidden(before) && isOpen(before) ? { ...before, urgentChecks: 0 } : recordAbsence(before);
  });
}

function recordPresence(before: TrackedProblem | undefined, now: ObservedProblem): TrackedProblem {
  const { detail: _, ...problem } = now;
  return {
    status: 'new',
    heldChecks: 0,
    ...before,
    ...problem,
    score: Math.min(CHECKS_TO_REPORT, (before?.score ?? 0) + 1),
    urgentChecks: now.urgency === 'now' ? (before?.urgentChecks ?? 0) + 1 : 0,
    absentChecks: 0,
    silentChecks: (before?.silentChecks ?? 0) + 1,
  };
}

function recordAbsence(before: TrackedProblem): TrackedProblem[] {
  const score = Math.max(0, before.score - 1);
  const absentChecks = before.absentChecks + 1;
  // A restart is an event, so its end is no news.
  const isOver =
    before.check === 'restarted' && before.status === 'reported' && absentChecks >= CHECKS_TO_CLEAR;
  const isForgotten =
    isOver ||
    (before.status === 'new' && score === 0) ||
    (before.status === 'fixed' && absentChecks > CHECKS_PER_HOUR);
  return isForgotten
    ? []
    : [{ ...before, score, absentChecks, urgentChecks: 0, silentChecks: (before.silentChecks ?? 0) + 1 }];
}

export const isOpen = ({ status }: TrackedProblem): boolean => status === 'due' || status === 'reported';

const isConfirmed = (problem: TrackedProblem): boolean =>
  problem.absentChecks === 0 && problem.score >= CHECKS_TO_REPORT;

const isFixed = (problem: TrackedProblem): boolean =>
  isOpen(problem) && problem.absentChecks >= (problem.isRelapse ? CHECKS_TO_CLEAR_RELAPSE : CHECKS_TO_CLEAR);

/**
 * Each service reports its own disk, even if they share one, and after a restart they do so at different times. Disks
 * that already have room again, on any host, join the first one that is fixed, so that a repair sends one message.
 */
function listFixed(problems: readonly TrackedProblem[]): TrackedProblem[] {
  const isDiskFixed = problems.some((problem) => problem.check === 'disk' && isFixed(problem));
  const hasFoundRoom = ({ check, status, absentChecks, isRelapse }: TrackedProblem) =>
    check === 'disk' && status === 'reported' && absentChecks > 0 && !isRelapse;
  return problems.filter((problem) => isFixed(problem) || (isDiskFixed && hasFoundRoom(problem)));
}

function isNews(problem: TrackedProblem): boolean {
  if (problem.status === 'due') return !isFixed(problem);
  if (problem.status !== 'reported') return isConfirmed(problem);
  return problem.reportedUrgency === 'soon' && problem.urgentChecks >= CHECKS_TO_REPORT;
}

/** The other urgent problems join the one whose day is up, so that they share their reminders from then on. */
function listLasting(problems: readonly TrackedProblem[]): TrackedProblem[] {
  const urgent = problems.filter(
    ({ status, reportedUrgency, urgentChecks }) =>
      status === 'reported' && reportedUrgency === 'now' && urgentChecks > 0,
  );
  return urgent.some(({ silentChecks = 0 }) => silentChecks >= CHECKS_PER_DAY)
    ? urgent.toSorted((a, b) => (b.silentChecks ?? 0) - (a.silentChecks ?? 0))
    : [];
}

const isOutage = ({ key }: TrackedProblem): boolean => key === 'service NATS' || key === 'service The store';
const isFullDisk = ({ check, urgency, reportedUrgency }: TrackedProblem): boolean =>
  check === 'disk' && urgency === 'now' && reportedUrgency === 'now';

/**
 * Picks the news, and counts how long the rest has been held back. An outage or a full disk causes other problems one
 * after another, so those are reported only if they outlast it. A cluster may work for days with one full disk, so
 * there they wait an hour at most. A cause that is out of sight gets no reminder, so they wait a day at most for it.
 */
export function selectNews(problems: readonly TrackedProblem[], isCluster: boolean): News {
  const causes = problems.filter(
    (problem) => problem.status === 'reported' && problem.absentChecks < CHECKS_TO_CLEAR,
  );
  const isCauseSeen = causes.some(
    (cause) => (isOutage(cause) || isFullDisk(cause)) && (cause.urgentChecks > 0 || cause.absentChecks > 0),
  );
  const isHeld = (problem: TrackedProblem) =>
    (isCauseSeen || problem.heldChecks < CHECKS_PER_DAY) &&
    problem.check !== 'api' &&
    !isOutage(problem) &&
    (causes.some(isOutage) ||
      (causes.some(isFullDisk) && (!isCluster || problem.heldChecks < CHECKS_PER_HOUR)));
  const candidates = problems.filter(isNews);
  const appeared = candidates.filter((problem) => !isHeld(problem));
  for (const problem of candidates) problem.heldChecks += 1;
  return { appeared, lasting: listLasting(problems), fixed: listFixed(problems) };
}

/** Keeps the news until it is delivered, so that a problem that ends in the meantime is still mentioned. */
export function recordUndelivered({ appeared }: News): void {
  for (const problem of appeared) {
    problem.isRelapse ||= problem.status === 'fixed';
    if (problem.status !== 'reported') problem.status = 'due';
  }
}

/** @param isOwn false if it was another host's turn to send */
export function recordDelivered(news: News, isOwn: boolean): void {
  recordUndelivered(news);
  for (const problem of news.appeared)
    Object.assign(problem, { status: 'reported', reportedUrgency: problem.urgency, heldChecks: 0, isOwn });
  for (const problem of [...news.appeared, ...news.lasting]) problem.silentChecks = 0;
  for (const problem of news.fixed) Object.assign(problem, { status: 'fixed', absentChecks: 1, score: 0 });
}
