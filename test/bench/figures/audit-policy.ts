import { compilePolicy, loadPolicy } from '@colonnade/audit';
import type { BenchFigure } from '../figure.ts';
import { computeSpread, measureSyncRate } from '../measure.ts';

const RULES = 100;
const GOAL = 200_000;

/** Evaluates a policy of 100 rules in which only the last rule matches the request. */
export const auditPolicyFigure: BenchFigure = {
  name: 'audit-policy',
  about: 'evaluations per second of an audit policy with 100 rules, on one core',
  async measure({ repeats, trialMs }) {
    const rules = Array.from({ length: RULES - 1 }, (_, i) => ({
      level: 'Request',
      userGroups: ['everybody'],
      verbs: ['get'],
      resources: [{ group: 'colonnade', resources: ['pillars'], resourceNames: [`name-${i}`] }],
    }));
    const text = JSON.stringify({
      apiVersion: 'audit.k8s.io/v1',
      kind: 'Policy',
      rules: [...rules, { level: 'Metadata' }],
    });
    const { evaluate } = compilePolicy(loadPolicy(text, { strict: true }).policy);
    const request = {
      user: { name: 'alice', groups: ['everybody'] },
      verb: 'get',
      isResource: true,
      path: '/pillars/1',
      apiGroup: 'colonnade',
      resource: 'pillars',
      subresource: '',
      namespace: 'root',
      name: 'another',
    };
    if (evaluate(request).level !== 'Metadata') throw new Error('the wrong rule matched');
    const runBatch = () => {
      for (let i = 0; i < 1000; i++) evaluate(request);
    };
    measureSyncRate(trialMs / 4, runBatch);
    const ours = computeSpread(
      Array.from({ length: repeats }, () => measureSyncRate(trialMs, runBatch, 1000)),
    );
    const goal = { text: `≥ ${GOAL.toLocaleString('en')}/s`, met: ours.median >= GOAL };
    return [{ what: 'audit policy of 100 rules', unit: 'evaluations/s', better: 'higher', ours, goal }];
  },
};
