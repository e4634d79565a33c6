import type { CallContext } from '@colonnade/contracts';
import {
  ALL_CHECKS,
  addMissingEvidenceFindings,
  type HealthFinding,
  runHealthChecks,
} from '@colonnade/health';
import { type CollectedEvidence, collectEvidence, type GetOrCreate, type HealthSources } from './evidence.ts';
import { createHealthQueries } from './queries.ts';

export type HealthExamination = CollectedEvidence & { findings: HealthFinding[] };
/** Checks every component and updates the metrics. An unreachable component is reported as a finding, not an error. */
export type HealthExaminer = (call: CallContext) => Promise<HealthExamination>;

export function createHealthExaminer(sources: HealthSources): HealthExaminer {
  const queries = createHealthQueries(sources);
  const instances = new Map();
  const getOrCreate: GetOrCreate = (create) => {
    const instance = instances.get(create) ?? create(sources);
    instances.set(create, instance);
    return instance;
  };
  return async (call) => {
    const evidence = await collectEvidence(sources, getOrCreate, call);
    const checkFindings = await runHealthChecks(ALL_CHECKS, { ...evidence, ...queries }, (error) =>
      sources.telemetry.jobFailed('measureHealth', error),
    );
    const findings = addMissingEvidenceFindings([...evidence.failures, ...checkFindings], evidence.missing);
    sources.telemetry.healthChecked(findings);
    const reported = new Set(findings.flatMap(({ check, problem }) => (problem ? check : [])));
    return {
      ...evidence,
      findings: findings.filter(({ duplicateOf }) => !duplicateOf || !reported.has(duplicateOf)),
    };
  };
}
