import { toColonnadeError } from '@colonnade/contracts';
import type { HealthCheck } from './check.ts';
import type { EvidenceSource } from './evidence-sources.ts';
import { buildMissingEvidenceFinding, type HealthFinding } from './findings.ts';

/** Runs all checks at once, and returns their findings in order. One that throws becomes a finding itself. */
export async function runHealthChecks<TEvidence extends { missing: readonly EvidenceSource[] }>(
  checks: readonly HealthCheck<TEvidence>[],
  evidence: TEvidence,
  log?: (error: unknown) => void,
): Promise<HealthFinding[]> {
  const results = checks.map(async ({ name, part, skipWithout, warnsWhen, run }) => {
    if (skipWithout?.some((source) => evidence.missing.includes(source))) return [];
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
