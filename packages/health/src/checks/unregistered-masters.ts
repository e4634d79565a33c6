import type { HealthCheck, ProblemDefinition } from '../check.ts';

const UNREGISTERED_MASTER_PROBLEM = {
  name: 'unregistered_master',
  kind: 'service',
  needs: ['vitals', 'store'],
  when: "a master that isn't registered keeps asking for pillars, as it does after the estate was lost. The problem ends an hour after its last request. If Redis refuses its login too, this is only a warning, because anyone can try a name",
  alert: 'MasterIsNotRegistered',
  summary: 'Master @ keeps asking for pillars, but is not registered.',
  remedy:
    'If the master used to work and nobody deleted it, [check for lost data](../operate/lost-data.md), because registering it again would give its minions empty pillars. If it is retired, [remove the module from it](../salt/salt-master.md#remove-a-master). If it is new, [register it](../salt/salt-master.md#1-register-the-master).',
} as const satisfies ProblemDefinition;

const ADVICE =
  'If it used to work, this installation may have lost its data: put the data back or run "colonnade backup restore", because registering the master again would give its minions empty pillars. If it is new, register it. If it is retired, run its installer with --remove.';

export const unregisteredMastersCheck: HealthCheck = {
  name: 'unregistered_master',
  part: 'masters',
  defines: [UNREGISTERED_MASTER_PROBLEM],
  run({ vitals, fleet }) {
    const sightings = vitals
      .flatMap((merger) => merger.unregistered_masters ?? [])
      .filter(({ master }) => !fleet?.masters.includes(master));
    return Array.from(
      Map.groupBy(sightings, ({ master }) => master),
      ([about, reports]) => {
        const title = `The master ${about} keeps asking for pillars, but isn't registered`;
        if (reports.some(({ has_login }) => has_login))
          return { about, problem: { urgency: 'now', title, detail: ADVICE } as const };
        return {
          about,
          warning: `Redis keeps refusing a login as the master ${about}, which isn't registered. ${ADVICE}`,
        };
      },
    );
  },
};
