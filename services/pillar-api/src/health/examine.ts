import { runHealthChecks } from '@colonnade/bus/health-checks';
import { addMissingEvidenceFindings, type CallContext, type HealthFinding } from '@colonnade/contracts';
import { ALL_CHECKS } from './all-checks.ts';
import { collectEvidence, type GetOrCreate, type HealthEvidence, type HealthSources } from './evidence.ts';

export type HealthExamination = HealthEvidence & { findings: HealthFinding<string>[] };
/** Checks every component and updates the metrics. An unreachable component is reported as a finding, not an error. */
export type HealthExaminer = (call: CallContext) => Promise<HealthExamination>;

export function createHealthExaminer(sources: HealthSources): HealthExaminer {
  const instances = new Map();
  const getOrCreate: GetOrCreate = (create) => {
    const instance = instances.get(create) ?? create(sources);
    instances.set(create, instance);
    return instance;
  };
  return async (call) => {
    const evidence = await collectEvidence(sources, getOrCreate, call);
    const checkFindings = await runHealthChecks(ALL_CHECKS, evidence, (error) =>
      sources.telemetry.jobFailed('measureHealth', error),
    );
    const findings = addMissingEvidenceFindings([...evidence.failures, ...checkFindings], evidence.missing);
    sources.telemetry.healthChecked(findings);
    const reported = new Set(findings.flatMap(({ check, problem }) => (problem ? check : [])));
    return { ...evidence, findings: findings.filter(({ repeats }) => !repeats || !reported.has(repeats)) };
  };
}
