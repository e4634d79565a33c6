import { runChecks } from '@colonnade/bus/health-checks';
import { type Call, type Finding, withUnknowns } from '@colonnade/contracts';
import { collectEvidence, type Keep, type Seen, type Sources } from './evidence.ts';
import { CHECKS } from './list.ts';

export type Examination = Seen & { findings: Finding<string>[] };
/** Checks every component and updates the metrics. An unreachable component is reported as a finding, not an error. */
export type Examine = (call: Call) => Promise<Examination>;

export function createExaminer(sources: Sources): Examine {
  const kept = new Map();
  const keep: Keep = (create) => kept.get(create) ?? kept.set(create, create(sources)).get(create);
  return async (call) => {
    const seen = await collectEvidence(sources, keep, call);
    const found = await runChecks(CHECKS, seen, (error) => sources.events.jobFailed('measureHealth', error));
    const all = withUnknowns([...seen.failures, ...found], seen.missing);
    sources.events.examined(all);
    const reported = new Set(all.flatMap(({ check, problem }) => (problem ? check : [])));
    return { ...seen, findings: all.filter(({ repeats }) => !repeats || !reported.has(repeats)) };
  };
}
