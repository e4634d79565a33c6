import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createAuditor } from '../event/auditor.ts';
import { compilePolicy } from './evaluate.ts';
import type { PolicyRule } from './types.ts';

function ruleOf(level: PolicyRule['level'], resource: string, namespaces: string[] = []): PolicyRule {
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

function drops(...rules: PolicyRule[]): boolean {
  const policy = compilePolicy({ rules, omitStages: [], omitManagedFields: false });
  return createAuditor({
    bus: { publishDurable: () => assert.fail() },
    service: 'pillar-api',
    policy,
  }).dropsPublish({
    verb: 'create',
    requestURI: '/events',
    user: { username: 'service:shop', groups: [] },
    objectRef: { resource: 'events', namespace: 'shop' },
  });
}

test('only a rule that names publishes drops them', () => {
  assert.ok(drops(ruleOf('None', 'events/publish')));
  for (const resource of ['events', 'events/*', '*', '*/publish', 'pillars'])
    assert.ok(!drops(ruleOf('None', resource)), resource);
  assert.ok(!drops(ruleOf('None', 'events/publish', ['mill'])));
});

test('an earlier rule for events wins', () => {
  assert.ok(!drops(ruleOf('Request', 'events', ['shop']), ruleOf('None', 'events/publish')));
  assert.ok(drops(ruleOf('None', 'events/publish'), ruleOf('Request', 'events')));
});
