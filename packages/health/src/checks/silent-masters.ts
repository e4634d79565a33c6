import { toIsoTime } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';

const SILENT_MASTER_PROBLEM = {
  name: 'silent_master',
  kind: 'service',
  needs: ['store'],
  when: "a master with minions hasn't received a pillar for `MASTER_SILENCE_S` (a day by default), because it has stopped asking or is being refused",
  alert: 'MasterIsSilent',
  summary: 'Master @ has stopped requesting pillars.',
  remedy:
    "Run `salt-run colonnade.check` on the master, and read pillar-merger's log. If Salt has lost the module, [install it again](../salt/salt-master.md#2-install-the-module). If the master is just idle, raise `MASTER_SILENCE_S`.",
} as const satisfies ProblemDefinition;

export const silentMastersCheck: HealthCheck = {
  name: 'silent_master',
  part: 'masters',
  defines: [SILENT_MASTER_PROBLEM],
  run: checkSilentMasters,
};

/**
 * Finds masters that have minions but have not received a pillar for too long. Salt skips a pillar module that it
 * cannot find, so this silence is the only sign that minions are missing their pillars.
 */
function checkSilentMasters({ fleet, config }: HealthEvidence): HealthFinding[] {
  if (fleet === undefined || config.masterSilenceS === 0) return [];
  const { masters, reports, nowMs } = fleet;
  const findings: HealthFinding[] = [];
  for (const [index, master] of masters.entries()) {
    const sinceMs = reports[index]?.servedAtMs ?? reports[index]?.seenAtMs ?? nowMs;
    if (nowMs - sinceMs < 1000 * config.masterSilenceS) continue;
    if (fleet.sizes.get(master)) findings.push(toSilenceFinding(master, sinceMs));
  }
  return findings;
}

function toSilenceFinding(master: string, sinceMs: number): HealthFinding {
  const title = `The master ${master} has not received a pillar since ${toIsoTime(sinceMs)}`;
  const detail =
    'It has stopped asking, or is being refused. If Salt has lost the module, its minions run without their pillars. Try "salt-run pillar.show_pillar MINION" on the master, and check the log of pillar-merger. If the master is just idle, raise MASTER_SILENCE_S.';
  return { check: SILENT_MASTER_PROBLEM.name, about: master, problem: { urgency: 'soon', title, detail } };
}
