import { formatQuantity } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { EmergencyChange, StuckProtection } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';

const EMERGENCY_PROBLEM = {
  name: 'emergency',
  kind: 'service',
  needs: ['store'],
  when: 'someone made an [emergency write](../pillars/protection.md#in-an-emergency) that no other approver has acknowledged',
  alert: 'EmergencyIsUnacknowledged',
  summary: 'Emergency write @ has not been acknowledged.',
  remedy:
    'Have another approver review the change with `colonnade proposal get ID`, and then run `colonnade proposal acknowledge ID`.',
} as const satisfies ProblemDefinition;

export const emergenciesCheck: HealthCheck = {
  name: 'emergency',
  skipWithout: ['store'],
  defines: [EMERGENCY_PROBLEM],
  run: async ({ findEmergencies }) => (await findEmergencies()).map(toEmergencyFinding),
};

const APPROVERS_PROBLEM = {
  name: 'approvers',
  kind: 'service',
  needs: ['store'],
  when: 'a protection has too few [usable approvers](../pillars/protection.md#who-is-a-second-person)',
  alert: 'ProtectionLacksApprovers',
  summary: 'Protection @ has too few usable approvers.',
  remedy:
    "Restore the approvers' access. If they are gone, an admin can protect the same minions under another name, and then run `colonnade protection delete NAME --emergency --reason TEXT`.",
} as const satisfies ProblemDefinition;

export const approversCheck: HealthCheck = {
  name: 'approvers',
  skipWithout: ['store'],
  defines: [APPROVERS_PROBLEM],
  run: async ({ findStuckProtections }) => (await findStuckProtections()).map(toApproversFinding),
};

function toApproversFinding({
  id,
  approvals,
  usable,
  requiresSignIn,
  hasTeams,
}: StuckProtection): HealthFinding {
  const title = `The protection ${id} needs ${formatQuantity(approvals, 'approval')}, but has ${formatQuantity(usable, 'usable approver')}`;
  const readable = hasTeams ? 'its minions through a team, or the whole estate' : 'the whole estate';
  const requirement = requiresSignIn
    ? `Only people who sign in can approve, and they need a role that can read ${readable}`
    : `An approver needs a valid token that can read ${readable}, and that is older than the protection or listed with --token`;
  const detail = `${requirement}. If they are gone, an admin can protect the same minions under another name, and then run "colonnade protection delete ${id} --emergency --reason TEXT".`;
  return { check: APPROVERS_PROBLEM.name, about: id, problem: { urgency: 'soon', title, detail } };
}

function toEmergencyFinding({ id, author, reason, protections }: EmergencyChange): HealthFinding {
  const reviewer = protections.length === 0 ? 'An admin' : `An approver of ${protections.join(' and of ')}`;
  const title = `${author} made an emergency change: ${reason}`;
  const detail = `${reviewer} must review it with "colonnade proposal get ${id}" and then run "colonnade proposal acknowledge ${id}".`;
  return {
    check: EMERGENCY_PROBLEM.name,
    about: id,
    problem: { urgency: 'soon', title, detail, proposal: id },
  };
}
