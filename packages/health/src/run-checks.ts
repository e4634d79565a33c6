import {
  buildMissingEvidenceFinding,
  type EvidenceSource,
  type HealthCheckName,
  type HealthFinding,
  type PartName,
  toColonnadeError,
} from '@colonnade/contracts';

/** A finding gets its check's name and part, unless it has its own. */
type CheckResult = readonly (Partial<HealthFinding> & { about: string })[] | undefined;
/** `HEALTH_CHECKS` describes a check that can find problems. For one that only warns, the manual quotes `warnsWhen`. */
type CheckDescription = { name: HealthCheckName; warnsWhen?: never } | { name: string; warnsWhen: string };

export type RunnableHealthCheck<TEvidence> = CheckDescription & {
  part?: PartName;
  /** The check is skipped while any of this is missing. */
  needs?: readonly EvidenceSource[];
  run(evidence: TEvidence): CheckResult | Promise<CheckResult>;
};

/** Runs all checks at once, and returns their findings in order. One that throws becomes a finding itself. */
export async function runHealthChecks<TEvidence extends { missing: readonly EvidenceSource[] }>(
  checks: readonly RunnableHealthCheck<TEvidence>[],
  evidence: TEvidence,
  log?: (error: unknown) => void,
): Promise<HealthFinding<string>[]> {
  const results = checks.map(async ({ name, part, needs, warnsWhen, run }) => {
    if (needs?.some((source) => evidence.missing.includes(source))) return [];
    try {
      return ((await run(evidence)) ?? []).map((finding) => ({ check: name, part, ...finding }));
    } catch (error) {
      log?.(error);
      const detail = `The check "${name}" failed: ${toColonnadeError(error).message}.`;
      if (warnsWhen) return [{ check: name, about: 'unknown', warning: detail }];
      return [buildMissingEvidenceFinding(`the evidence for ${name}`, detail)];
    }
  });
  return (await Promise.all(results)).flat();
}
