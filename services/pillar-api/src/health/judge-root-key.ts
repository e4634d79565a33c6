import { explainRootKeyCheck, type Finding, type Vitals } from '@colonnade/contracts';

const STATE_DESCRIPTIONS = {
  warning: 'may lose access to its root key',
  failed: 'can no longer decrypt its root key',
  paused: 'has stopped checking its root key after a failure',
};

/** Reports each crypto-kms whose last root key check found a problem. */
export function judgeRootKey(vitals: readonly Pick<Vitals, 'host' | 'root_key'>[]): Finding[] {
  return vitals.flatMap(({ host, root_key: check }): Finding[] => {
    if (check === undefined || check.state === 'ok') return [];
    const urgency = check.state === 'warning' ? 'soon' : 'now';
    const title = `crypto-kms on ${host} ${STATE_DESCRIPTIONS[check.state]}`;
    const detail = explainRootKeyCheck(check.state, check.cause);
    return [{ check: 'root_key', about: host, problem: { urgency, title, detail } }];
  });
}
