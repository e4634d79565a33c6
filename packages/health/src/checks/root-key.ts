import { explainRootKeyCheck, type HealthFinding, type Vitals } from '@colonnade/contracts';

const STATE_DESCRIPTIONS = {
  warning: 'may lose access to its root key',
  failed: 'can no longer decrypt its root key',
  paused: 'has stopped checking its root key after a failure',
};

/** Reports each crypto-kms whose last root key check found a problem. */
export function checkRootKey(vitals: readonly Pick<Vitals, 'host' | 'root_key'>[]): HealthFinding[] {
  return vitals.flatMap(({ host, root_key: check }): HealthFinding[] => {
    if (check === undefined || check.state === 'ok') return [];
    const urgency = check.state === 'warning' ? 'soon' : 'now';
    const title = `crypto-kms on ${host} ${STATE_DESCRIPTIONS[check.state]}`;
    const detail = explainRootKeyCheck(check.state, check.cause);
    return [{ check: 'root_key', about: host, problem: { urgency, title, detail } }];
  });
}
