import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findKeepRule } from './rules.ts';

function classify(request: string, more: object = {}): string {
  const [verb, target = '', code] = request.split(' ');
  const [resource, subresource] = target.split('/');
  const rule = findKeepRule({
    auditID: 'a',
    level: 'Metadata',
    stage: 'ResponseComplete',
    requestURI: '/x',
    user: { username: 'ann' },
    verb,
    objectRef: { resource, subresource },
    responseStatus: { code: Number(code) },
    ...more,
  });
  return rule === undefined ? 'routine' : rule.latestKey === undefined ? 'kept' : 'latest';
}

const fromCluster = (username: string) => ({ user: { username }, annotations: { 'colonnade/cluster': 'c' } });

const CASES: [expected: string, request: string, more?: object][] = [
  ['kept', 'update pillars 200'],
  ['kept', 'create pillars 202'],
  ['kept', 'create tokens 201'],
  ['kept', 'create pillars/reveal 200'],
  ['kept', 'reveal pillars 200', { requestURI: 'nats:kms' }],
  ['kept', 'update minions 200', { requestURI: 'estate.register' }],
  ['kept', 'generate pillars/generated 200'],
  ['kept', 'key.rotate keys/rotate 200'],
  ['kept', 'restart nodes/restart 200', { requestURI: '/nodes/a/restart' }],
  ['kept', 'delete minions/inventory 204'],
  ['kept', 'gap auditevents 500'],
  ['kept', 'delete secrets 200', fromCluster('ann')],
  ['latest', 'get minions/secret 200'],
  ['latest', 'get pillars/reveal 200', { requestURI: '/identity/pillars' }],
  ['latest', 'update pillars 504'],
  ['latest', 'update pillars 0', { stage: 'RequestReceived' }],
  ['routine', 'get minions/pillar 200'],
  ['routine', 'get minions/secret 404'],
  ['routine', 'open pillars 200', { requestURI: 'nats:kms' }],
  ['routine', 'create events 202'],
  ['routine', 'create events 503'],
  ['routine', 'create events/next 0', { stage: 'RequestReceived' }],
  ['routine', 'create inventories 201'],
  ['routine', 'create identity/renew 200'],
  ['routine', 'create sign-in/device 200'],
  ['routine', 'update pillars 403'],
  ['routine', 'update pillars 422'],
  ['routine', 'create pillars/reveal 401'],
  ['routine', 'update pillars 503', { user: { username: 'system:anonymous' } }],
  ['routine', 'create pillars/import 200', { annotations: { 'colonnade/dry-run': 'true' } }],
  ['routine', 'delete pods 200', fromCluster('system:serviceaccount:kube-system:job-controller')],
  ['routine', 'get nodes/proxy 200', { ...fromCluster('ann'), requestURI: '/api/v1/nodes/a/proxy' }],
];

test('changes and reveals are kept, repeated reads only once, and routine traffic not at all', () => {
  const describeCase = (outcome: string, request: string, more = {}) =>
    `${request} ${JSON.stringify(more)}: ${outcome}`;
  assert.deepEqual(
    CASES.map(([, request, more]) => describeCase(classify(request, more), request, more)),
    CASES.map(([expected, request, more]) => describeCase(expected, request, more)),
  );
});
