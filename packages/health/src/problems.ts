import type { HealthProblem } from '@colonnade/contracts';
import { ALL_CHECKS } from './all-checks.ts';
import type { ProblemDefinition } from './check.ts';
import type { HealthFinding } from './findings.ts';

/** The order of the alerts and of a problem's `unknown`. Problems without an entry come last. */
const PROBLEM_ORDER = [
  'service',
  'unknown',
  'host',
  'instances',
  'ready',
  'member',
  'clock',
  'leaders',
  'silent_master',
  'master_reports',
  'master_fault',
  'locked_out',
  'bridge_key',
  'issuer',
  'disk',
  'backup',
  'root_key',
  'restart',
  'provisioned',
  'storing',
  'stream',
  'copies',
  'reader',
  'failing',
  'waiting',
  'dropping',
  'outbox',
  'inbox',
  'dead_letters',
  'webhook',
  'hook',
  'skipped_hook',
  'failed_events',
  'generation',
  'references',
  'merges',
  'failed_minions',
  'unregistered',
  'rejected',
  'minion_states',
  'salt_box',
  'emergency',
  'approvers',
  'generated',
  'own_certificate',
  'ingress_certificate',
  'rotation',
  'token',
  'expired_token',
  'master_token',
];

const getRank = ({ name }: ProblemDefinition) =>
  PROBLEM_ORDER.includes(name) ? PROBLEM_ORDER.indexOf(name) : PROBLEM_ORDER.length;

let definitions: readonly ProblemDefinition[] | undefined;

export function listProblemDefinitions(): readonly ProblemDefinition[] {
  definitions ??= ALL_CHECKS.flatMap(({ defines = [] }) => defines).sort((a, b) => getRank(a) - getRank(b));
  return definitions;
}

/** A check that only warns has no definition. */
export function getCheckKind(check: string): ProblemDefinition['kind'] {
  return listProblemDefinitions().find(({ name }) => name === check)?.kind ?? 'service';
}

/** Lists the findings' problems, urgent ones first. Each names the checks whose results it makes unknown. */
export function listHealthProblems(findings: readonly HealthFinding[]): HealthProblem[] {
  const problems = findings.flatMap(
    ({ check, about, part, problem, missingEvidence = [] }): HealthProblem[] => {
      if (problem === undefined) return [];
      const unknown = listProblemDefinitions()
        .filter(({ needs }) => needs.some((source) => missingEvidence.includes(source)))
        .map(({ name }) => name);
      return [
        {
          kind: getCheckKind(check),
          check,
          about,
          ...(part && { part }),
          ...problem,
          ...(unknown.length > 0 && { unknown }),
        },
      ];
    },
  );
  return problems.sort((a, b) => a.urgency.localeCompare(b.urgency));
}
