import type { HealthProblem } from '../http/overview.ts';
import type { Permission } from '../http/roles.ts';
import {
  EVIDENCE_SOURCES,
  type EvidenceSource,
  HEALTH_CHECKS,
  type HealthCheckDefinition,
  type HealthCheckName,
} from './checks.ts';
import type { PartName } from './parts.ts';

/** The result of one check on one subject. Both the report and the metrics are built from findings. */
export type HealthFinding<Name = HealthCheckName> = {
  check: Name;
  /** The component that it concerns, if there is only one. */
  part?: PartName | undefined;
  /** Only callers with this permission see it. */
  permission?: Permission;
  /** The subject's name, which becomes the `about` label in metrics. */
  about: string;
  /** The fraction of its space in use, from 0 to 1. */
  used?: number;
  /** The expiration time, in epoch milliseconds. */
  endsAtMs?: number;
  problem?: Omit<HealthProblem, 'kind' | 'check' | 'unknown'> | undefined;
  /** Something worth knowing while all work succeeds. It stays out of `problems`, which scripts expect to be empty. */
  warning?: string;
  /** The warning was released as a problem, so alerts still read its series of `health_problem`. */
  wasProblem?: boolean;
  /** The evidence that is missing because of this problem. */
  lacks?: readonly EvidenceSource[];
  /** A check that says the same in more detail. While that check reports a problem, only the metrics show this one. */
  repeats?: HealthCheckName;
};

export const formatPercentFull = (usedShare: number): string => `${Math.floor(100 * usedShare)} % full`;

/** Builds the finding for a component that did not respond. */
export function buildUnresponsiveFinding(
  about: string,
  title: string,
  detail: string,
  missingEvidence: readonly EvidenceSource[] = [],
): HealthFinding {
  return { check: 'service', about, problem: { urgency: 'now', title, detail }, lacks: missingEvidence };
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
  return { check: 'unknown', part: undefined, about, problem, lacks: missingEvidence };
}

/** Turns a released problem into a warning. */
export function demoteToWarning({ problem, ...finding }: HealthFinding): HealthFinding {
  return problem ? { ...finding, warning: describeHealthProblem(problem), wasProblem: true } : finding;
}

/** Adds a finding for each piece of missing evidence that no problem accounts for yet. */
export function addMissingEvidenceFindings(
  findings: HealthFinding<string>[],
  missing: readonly EvidenceSource[],
): HealthFinding<string>[] {
  const explained = new Set(findings.flatMap(({ problem, lacks = [] }) => (problem ? lacks : [])));
  const advice = 'If this continues for more than a few seconds, run "colonnade status".';
  const unexplained = missing.filter((source) => !explained.has(source));
  return [
    ...findings,
    ...unexplained.map((source) => buildMissingEvidenceFinding(EVIDENCE_SOURCES[source], advice, [source])),
  ];
}

/** A check that only warns is not in the table. */
export const getCheckKind = (check: string): HealthCheckDefinition['kind'] =>
  HEALTH_CHECKS[check as HealthCheckName]?.kind ?? 'service';

/** Lists the findings' problems, urgent ones first. Each names the checks whose results it makes unknown. */
export function listHealthProblems(findings: readonly HealthFinding<string>[]): HealthProblem[] {
  const problems = findings.flatMap(({ check, problem, lacks = [] }): HealthProblem[] => {
    if (problem === undefined) return [];
    const unknown = Object.entries<HealthCheckDefinition>(HEALTH_CHECKS)
      .filter(([, { needs }]) => needs.some((source) => lacks.includes(source)))
      .map(([name]) => name);
    return [{ kind: getCheckKind(check), check, ...problem, ...(unknown.length > 0 && { unknown }) }];
  });
  return problems.sort((a, b) => a.urgency.localeCompare(b.urgency));
}

/** Formats a problem as one line. */
export function describeHealthProblem({
  title,
  detail,
  unknown,
}: Pick<HealthProblem, 'title' | 'detail' | 'unknown'>): string {
  return `${title}. ${detail}${unknown ? ` Until then, these checks are unknown: ${unknown.join(', ')}.` : ''}`;
}

/** When a certificate's renewal counts as overdue, and when its expiry becomes urgent, in epoch milliseconds. */
export type ExpiryAlertTimes = { warnAtMs: number; urgentAtMs: number };

/**
 * Returns the time at which a certificate has `leftMs` or `leftShare` of its lifetime left, whichever is less. Issuers
 * renew with a third of the lifetime left, so a smaller share is never reached by a certificate that renews on schedule.
 */
export function computeExpiryThreshold(
  expiresAtMs: number,
  lifetimeMs: number | undefined,
  { leftMs, leftShare }: { leftMs: number; leftShare: number },
): number {
  return expiresAtMs - Math.min(leftMs, Math.floor(leftShare * (lifetimeMs ?? Number.POSITIVE_INFINITY)));
}
