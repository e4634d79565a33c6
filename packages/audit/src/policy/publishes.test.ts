import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createAuditor } from '../event/auditor.ts';
import { compilePolicy } from './evaluate.ts';
import type { PolicyRule } from './types.ts';

function buildRule(level: PolicyRule['level'], resource: string, namespaces: string[] = []): PolicyRule {
  const resources = [{ group: 'colonnade', resources: [resource], resourceNames: [] }];
  return {
    level,
    resources,
    namespaces,
    users: [],
    userGroups: [],
    verbs: [],
    nonResourceURLs: [],
    omitStages: [],
    omitManagedFields: false,
  };
}

function dropsPublish(...rules: PolicyRule[]): boolean {
  const policy = compilePolicy({ rules, omitStages: [], omitManagedFields: false });
  return createAuditor({
    bus: { publishDurable: () => assert.fail() },
    service: 'pillar-api',
    policy,
  }).shouldDropPublish({
    verb: 'create',
    requestURI: '/events',
    user: { username: 'service:shop', groups: [] },
    objectRef: { resource: 'events', namespace: 'shop' },
  });
}

test('only a rule that names publishes drops them', () => {
  assert.ok(dropsPublish(buildRule('None', 'events/publish')));
  for (const resource of ['events', 'events/*', '*', '*/publish', 'pillars'])
    assert.ok(!dropsPublish(buildRule('None', resource)), resource);
  assert.ok(!dropsPublish(buildRule('None', 'events/publish', ['mill'])));
});

test('an earlier rule for events wins', () => {
  assert.ok(!dropsPublish(buildRule('Request', 'events', ['shop']), buildRule('None', 'events/publish')));
  assert.ok(dropsPublish(buildRule('None', 'events/publish'), buildRule('Request', 'events')));
});
