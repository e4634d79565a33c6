import { explainRootKeyCheck, type Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

const ROOT_KEY_PROBLEM = {
  name: 'root_key',
  kind: 'service',
  needs: ['vitals'],
  when: "crypto-kms's [regular check of the root key's protector](../security/root-key.md#regular-checks) failed, or its OpenBao token is about to expire. Fix this before you restart crypto-kms",
  alert: 'RootKeyIsAtRisk',
  summary: 'crypto-kms on @ may not get its root key at the next start.',
  remedy:
    'Keep crypto-kms running, because it still has the key in memory. Repair the protector or replace its token. If [the checks have paused](../security/root-key.md#regular-checks), restart one crypto-kms after that. If the protector is lost, [use the recovery key](../security/root-key.md#recover).',
} as const satisfies ProblemDefinition;

export const rootKeyCheck: HealthCheck = {
  name: 'root_key',
  part: 'crypto-kms',
  defines: [ROOT_KEY_PROBLEM],
  run: ({ vitals }) => checkRootKey(vitals),
};

const STATE_DESCRIPTIONS = {
  warning: 'may lose access to its root key',
  failed: 'can no longer decrypt its root key',
  paused: 'has stopped checking its root key after a failure',
};

/** Reports each crypto-kms whose last root key check found a problem. */
function checkRootKey(vitals: readonly Pick<Vitals, 'host' | 'root_key'>[]): HealthFinding[] {
  return vitals.flatMap(({ host, root_key: check }): HealthFinding[] => {
    if (check === undefined || check.state === 'ok') return [];
    const urgency = check.state === 'warning' ? 'soon' : 'now';
    const title = `crypto-kms on ${host} ${STATE_DESCRIPTIONS[check.state]}`;
    const detail = explainRootKeyCheck(check.state, check.cause);
    return [{ check: ROOT_KEY_PROBLEM.name, about: host, problem: { urgency, title, detail } }];
  });
}
