import { NATS_RESTART_BRAKE, type NatsRestarts } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';

const RESTARTED_PROBLEM = {
  name: 'restarted',
  kind: 'stream',
  needs: ['vitals'],
  when: 'a host or `colonnade start` has [restarted NATS or the exchange](../operate/outages.md#automatic-restarts) in the past hour',
  alert: 'NatsWasRestarted',
  summary: '@ was restarted automatically.',
  remedy:
    "Nothing needs repair, and the problem clears after an hour. To keep it from happening again, find out what filled the server's disk or froze it.",
} as const satisfies ProblemDefinition;

const BRAKE_PROBLEM = {
  name: 'restart_brake',
  kind: 'stream',
  needs: ['vitals'],
  limits: { restarts: NATS_RESTART_BRAKE.restarts },
  when: 'NATS or the exchange has failed again after {restarts} automatic restarts in an hour',
  alert: 'NatsKeepsFailing',
  summary: '@ keeps failing, and restarts do not help.',
  remedy:
    "Read the server's log, and check its disk for errors and for a program that keeps filling it. Restarts resume within an hour.",
} as const satisfies ProblemDefinition;

export const natsRestartsCheck: HealthCheck = {
  name: RESTARTED_PROBLEM.name,
  defines: [RESTARTED_PROBLEM, BRAKE_PROBLEM],
  run({ vitals }) {
    const findings = vitals.flatMap(({ host, nats_restarts = [] }) =>
      nats_restarts.map((restarts) => describeNatsRestarts(host, restarts)),
    );
    // A host may run several pillar-apis.
    return [...new Map(findings.map((finding) => [finding.about, finding])).values()];
  },
};

export function describeNatsRestarts(
  host: string,
  { server, fault, is_braked }: Omit<NatsRestarts, 'times_ms'>,
) {
  const about = `${server === 'nats' ? 'NATS' : 'The exchange'} on ${host}`;
  const cause = fault === 'frozen' ? 'stopped answering' : 'refused writes although its disk had room';
  if (is_braked) {
    const detail = `It ${cause} again after ${NATS_RESTART_BRAKE.restarts} restarts, so the next one waits for up to an hour. Check its log and its disk.`;
    const problem = { urgency: 'now', title: `${about} keeps failing`, detail } as const;
    return { check: BRAKE_PROBLEM.name, part: server, about, problem };
  }
  const advice = fault === 'frozen' ? 'Its log may say why' : 'Find out what filled the disk';
  const detail = `It had ${cause}. ${advice}. This notice clears after an hour.`;
  const problem = { urgency: 'soon', title: `${about} was restarted automatically`, detail } as const;
  return { check: RESTARTED_PROBLEM.name, part: server, about, problem };
}
