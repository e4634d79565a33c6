import { runChecks } from '@colonnade/bus/health-checks';
import { type Call, type Finding, withUnknowns } from '@colonnade/contracts';
import { collectEvidence, type Keep, type Seen, type Sources } from './evidence.ts';
import { CHECKS } from './list.ts';

export type Examination = Seen & { findings: Finding<string>[] };
/** Checks every component and updates the metrics. An unreachable component is reported as a finding, not an error. */
export type Examine = (call: Call) => Promise<Examination>;

export function createExaminer(sources: Sources): Examine {
  const instances = new Map();
  const getOrCreate: Keep = (create) =>
    instances.get(create) ?? instances.set(create, create(sources)).get(create);
  return async (call) => {
    const evidence = await collectEvidence(sources, getOrCreate, call);
    const checkFindings = await runChecks(CHECKS, evidence, (error) =>
      sources.events.jobFailed('measureHealth', error),
    );
    const findings = withUnknowns([...evidence.failures, ...checkFindings], evidence.missing);
    sources.events.examined(findings);
    const reported = new Set(findings.flatMap(({ check, problem }) => (problem ? check : [])));
    return { ...evidence, findings: findings.filter(({ repeats }) => !repeats || !reported.has(repeats)) };
  };
}
