import {
  describeHealthProblem,
  type HealthProblem,
  type PartName,
  type Permission,
} from '@colonnade/contracts';
import { EVIDENCE_SOURCES, type EvidenceSource } from './evidence-sources.ts';

/** The result of one check on one subject. Both the report and the metrics are built from findings. */
export type HealthFinding = {
  check: string;
  /** The component that it concerns, if there is only one. */
  part?: PartName | undefined;
  /** Only callers with this permission see it. */
  permission?: Permission;
  /** The subject's name, which becomes the `about` label in metrics. */
  about: string;
  /** The fraction of its space in use, from 0 to 1. */
  usedShare?: number;
  /** The expiration time, in epoch milliseconds. */
  expiresAtMs?: number;
  problem?: Omit<HealthProblem, 'kind' | 'check' | 'about' | 'part' | 'unknown'> | undefined;
  /** Something worth knowing while all work succeeds. It stays out of `problems`, which scripts expect to be empty. */
  warning?: string;
  /** The warning keeps its series of `health_problem`, so it still raises its alert. */
  wasProblem?: boolean;
  /** The evidence that is missing because of this problem. */
  missingEvidence?: readonly EvidenceSource[];
  /** A check that says the same in more detail. While that check reports a problem, only the metrics show this one. */
  duplicateOf?: string;
  /** The failures that this finding is the cause of. Each is a minion's scope, or comes from `toMasterFailure`. */
  explains?: ReadonlySet<string>;
  /** The failures that this problem reports. A cause must explain at least `count` different ones. */
  symptoms?: { failures: readonly string[]; count?: number; isSample?: boolean };
  /** The first step, if the problem's detail says more than that. */
  action?: string | undefined;
  /** Set on a master's problem that leaves some of its minions with their pillars. */
  sparesSomeMinions?: boolean;
  /** Set on a silent master that went on getting pillars after its reports had stopped. */
  mayBeIdle?: boolean;
  /** Set on failed requests if their master has received no pillar since. */
  isLatestOutcome?: boolean;
  /** For a disk. Findings with the same host and size are taken to be about one file system. */
  disk?: { host: string; totalBytes: number; isOnlyHost: boolean };
  /** The warning for people to read, with only a few examples. */
  shortWarning?: string;
};

/** Names a way in which a master fails: an error code of its requests, or `silent` and one of its hosts. */
export const toMasterFailure = (master: string, ...failure: string[]): string =>
  ['master', master, ...failure].join(' ');

export const formatPercentFull = (usedShare: number): string => `${Math.floor(100 * usedShare)} % full`;

/** Builds the finding for a component that did not respond. */
export function buildUnresponsiveFinding(
  about: string,
  title: string,
  detail: string,
  missingEvidence: readonly EvidenceSource[] = [],
): HealthFinding {
  return { check: 'service', about, problem: { urgency: 'now', title, detail }, missingEvidence };
}

/**
 * Builds the finding for something that could not be read, when no other problem says so.
 * @param about completes "health cannot read"
 */
export function buildMissingEvidenceFinding(
  about: string,
  detail: string,
  missingEvidence: readonly EvidenceSource[] = [],
): HealthFinding {
  const problem = { urgency: 'soon', title: `Unknown: health cannot read ${about}`, detail } as const;
  return { check: 'unknown', part: undefined, about, problem, missingEvidence };
}

/** Turns a problem into a warning that still raises its alert. */
export function demoteToWarning({ problem, ...finding }: HealthFinding): HealthFinding {
  return problem ? { ...finding, warning: describeHealthProblem(problem), wasProblem: true } : finding;
}

/** Adds a finding for each piece of missing evidence that no problem accounts for yet. */
export function addMissingEvidenceFindings(
  findings: HealthFinding[],
  missing: readonly EvidenceSource[],
): HealthFinding[] {
  const explained = new Set(
    findings.flatMap(({ problem, missingEvidence = [] }) => (problem ? missingEvidence : [])),
  );
  const unexplained = missing.filter((source) => !explained.has(source));
  return [
    ...findings,
    ...unexplained.map((source) =>
      buildMissingEvidenceFinding(EVIDENCE_SOURCES[source], TRY_AGAIN, [source]),
    ),
  ];
}

export const TRY_AGAIN = 'If this continues for more than a few seconds, run "colonnade status".';
