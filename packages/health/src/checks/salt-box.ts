import { formatQuantity, type Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import { buildUnresponsiveFinding, type HealthFinding } from '../findings.ts';

export const saltBoxRedisCheck: HealthCheck = {
  name: 'service',
  part: 'pillar-merger',
  run: ({ vitals }) => checkSaltBoxRedisFailures(vitals),
};

const SALT_BOX_PROBLEM = {
  name: 'salt_box',
  kind: 'service',
  needs: ['vitals'],
  when: "[Salt.Box's channel](../salt/salt-box.md#answer-a-saltbox-master) has more subscribers than there are mergers, so minions can get Salt.Box's old pillars",
  alert: 'SaltBoxStillAnswers',
  summary: 'Something other than pillar-merger is listening on @.',
  remedy:
    'Set the replicas of `saltbox-core-faststream-redis` to 0 in a Compose override, because a stopped container comes back after a reboot. If you already have, look for a merger that hangs.',
} as const satisfies ProblemDefinition;

export const saltBoxListenersCheck: HealthCheck = {
  name: 'salt_box',
  part: 'pillar-merger',
  defines: [SALT_BOX_PROBLEM],
  run: ({ vitals }) => checkExtraSaltBoxListeners(vitals),
};

/** Returns a single finding for all the mergers that should answer on Salt.Box's channel but cannot. */
function checkSaltBoxRedisFailures(
  vitals: readonly Pick<Vitals, 'host' | 'salt_box_fault'>[],
): HealthFinding[] {
  const failing = vitals.filter((report) => report.salt_box_fault !== undefined);
  if (failing[0] === undefined) return [];
  const hosts = [...new Set(failing.map(({ host }) => host))].sort().join(', ');
  const title = `pillar-merger on ${hosts} cannot answer Salt.Box's masters`;
  const advice = "Check Salt.Box's Redis, and the SALT_BOX_REDIS settings of pillar-merger.";
  return [buildUnresponsiveFinding("Salt.Box's Redis", title, `${advice} ${failing[0].salt_box_fault}`)];
}

/** Reports subscribers of Salt.Box's channel that aren't mergers, because a master accepts whichever reply comes first. */
export function checkExtraSaltBoxListeners(
  vitals: readonly Pick<Vitals, 'salt_box_fault' | 'salt_box_subscribers'>[],
): HealthFinding[] {
  const counts = vitals.flatMap((report) => report.salt_box_subscribers ?? []);
  if (counts.length === 0) return [];
  // A merger with a fault may still be subscribed.
  const mergers = counts.length + vitals.filter((report) => report.salt_box_fault !== undefined).length;
  // Each merger counts at a different moment, so the lowest count is the least likely to include one that just stopped.
  const subscribers = Math.min(...counts);
  if (subscribers <= mergers) return [];
  const title = 'Salt.Box may still be answering pillar requests';
  const detail = `Its channel has ${subscribers} subscribers but only ${formatQuantity(mergers, 'merger')}, so minions can get Salt.Box's old pillars. Set the replicas of saltbox-core-faststream-redis to 0 in a Compose override, because a stopped container comes back after a reboot. A merger that is restarting or hung also counts as an extra subscriber.`;
  return [
    { check: SALT_BOX_PROBLEM.name, about: "Salt.Box's channel", problem: { urgency: 'now', title, detail } },
  ];
}
