import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { type CollectionRule, MERGE_OPTIONS_PILLAR, rootTarget } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { serializeRule } from '../../minions/membership/rule.ts';
import { buildRecordChange } from '../records.ts';
import { createSyntaxCompatibilityCheck } from './syntax.ts';

const setRule = (rule: CollectionRule): Mutation => ({
  kind: 'collection.rule',
  id: 'web',
  expect: undefined,
  rule: serializeRule(rule),
});
const create = (name: string, value: Value): Mutation => ({
  kind: 'pillar.create',
  record: { pid: 'p', ...rootTarget, name, value, isSecret: false },
});

test('like and a default strategy wait for the last merger of 0.4.0, and its own syntax does not', async () => {
  const abilities = ['review', 'markers'];
  const listServices = async () => [{ name: 'pillar-merger', abilities }];
  const checkSyntax = createSyntaxCompatibilityCheck({ listServices } as unknown as Bus);
  const stored = { id: 'web', name: 'web', parentId: undefined, owner: 'ann', tick: 1 };
  const check = (mutations: Mutation[]) =>
    checkSyntax(
      mutations.flatMap(
        (mutation) => buildRecordChange(mutation, 'rule' in mutation ? stored : undefined) ?? [],
      ),
    );
  const negation = setRule({ not: { field: 'minion_id', op: 'exists' } });
  const like = setRule({ not: { any: [{ field: 'os.name', op: 'like', pattern: 'debian' }] } });
  const value = { '*': { default: 'deep' } };
  await check([negation, create(MERGE_OPTIONS_PILLAR, { '*': 'deep' }), create('other', value)]);
  await assert.rejects(check([negation, like]), /cannot read a rule with like/u);
  await assert.rejects(check([create(MERGE_OPTIONS_PILLAR, value)]), /cannot read a default merge strategy/u);
  abilities.push('matching');
  await check([like, create(MERGE_OPTIONS_PILLAR, value)]);
});

test('a new stop is refused while a service of release 0.5 is running', async () => {
  const abilities = ['markers', 'matching'];
  const check = createSyntaxCompatibilityCheck({
    listServices: async () => [{ name: 'pillar-api', abilities }] as never,
  });
  const records = [{ kind: 'pillar', after: { name: 'colonnade_stop/app', value: true } }] as never;
  await assert.rejects(check(records), { code: 'conflict' });
  abilities.push('stops');
  await check(records);
});
