import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compilePolicy } from './evaluate.ts';
import { loadPolicy } from './load.ts';
import type { AuditAttributes } from './types.ts';

/** Builds a policy with 99 specific rules of three kinds, and one catch-all rule. */
function buildHundredRulePolicy(): string {
  const rules = Array.from({ length: 33 }, (_, i) => [
    { level: 'Request', users: [`user-${i}`], verbs: ['get', 'list'] },
    {
      level: 'Metadata',
      userGroups: [`group-${i}`, 'everybody'],
      resources: [{ group: 'colonnade', resources: ['pillars', '*/status'], resourceNames: [`name-${i}`] }],
    },
    { level: 'None', nonResourceURLs: [`/path-${i}*`] },
  ]).flat();
  return JSON.stringify({ apiVersion: 'audit.k8s.io/v1', rules: [...rules, { level: 'Metadata' }] });
}

const user = { name: 'alice', groups: ['everybody', 'group-7', 'viewer'] };
const pillar: AuditAttributes = {
  user,
  verb: 'get',
  isResource: true,
  apiGroup: 'colonnade',
  resource: 'pillars',
  subresource: '',
  namespace: 'root',
  name: 'no-such-name',
  path: '/pillars/1',
};
const requests: readonly AuditAttributes[] = [
  pillar,
  { ...pillar, name: 'name-32' },
  { ...pillar, subresource: 'status' },
  { ...pillar, user: { name: 'user-31', groups: [] } },
  { ...pillar, isResource: false, path: '/path-32/x' },
  { ...pillar, user: undefined, verb: 'watch' },
];

test('a policy of 100 rules gives each request the level of the first rule that matches', () => {
  const { evaluate } = compilePolicy(loadPolicy(buildHundredRulePolicy(), { strict: true }).policy);
  const levels = requests.map((request) => evaluate(request).level);
  assert.deepEqual(levels, ['Metadata', 'Metadata', 'Metadata', 'Request', 'None', 'Metadata']);
});
