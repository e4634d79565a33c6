import type { HealthProblem, PartName } from '@colonnade/contracts';
import type { HealthEvidence } from './evidence.ts';
import type { EvidenceSource } from './evidence-sources.ts';
import type { HealthFinding } from './findings.ts';

/** Describes one kind of problem, for the report, the alert rules and the manual. */
export type ProblemDefinition = {
  /** The `check` of its findings, which is also a label of the metrics. */
  name: string;
  kind: HealthProblem['kind'];
  /** While any of this is missing, `health` says that the check's result is unknown. */
  needs: readonly EvidenceSource[];
  /** The thresholds. A name's ending gives its unit: `Ms`, `Bytes`, `Share` (from 0 to 1), or else a count. */
  limits?: Readonly<Record<string, number>>;
  /**
   * Completes "fails when" in docs/reference/health.md. It is Markdown, in which `{name}` stands for one of
   * the limits.
   */
  when: string;
  /** The check's alert, which `npm run generate` writes to infra/monitoring/alerts.yaml. */
  alert: string;
  /** The alert's summary. `@` is a placeholder for the affected object. */
  summary: string;
  /** What to do about it, in Markdown. The alert's `runbook` links to this text in docs/reference/health.md. */
  remedy: string;
  /** For an alert that reads a service's own metric instead of `health_problem`. `label` names the affected object. */
  rule?: { expr: string; label?: string; severity: 'warning' | 'critical' };
};

/** A finding gets its check's name and part, unless it has its own. */
type CheckResult = readonly (Partial<HealthFinding> & { about: string })[] | undefined;

export type HealthCheck<TEvidence = HealthEvidence> = {
  name: string;
  part?: PartName;
  /** The problems that this check defines. It may also report one that another check defines, such as `service`. */
  defines?: readonly ProblemDefinition[];
  /** For a check that only warns. It completes "warns when" in docs/reference/health.md. */
  warnsWhen?: string;
  /** The check is skipped while any of this is missing. */
  skipWithout?: readonly EvidenceSource[];
  run(evidence: TEvidence): CheckResult | Promise<CheckResult>;
};
