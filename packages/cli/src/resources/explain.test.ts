import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OperationResponse } from '@colonnade/api-client';
import { fromPlain } from '@colonnade/value';
import { formatExplanation } from './explain.ts';

const buildExplanation = (overrides: object) =>
  fromPlain({
    minion_id: 'web-1',
    master: 'east',
    pillarenv: 'base',
    clock: 7,
    keys: [],
    scopes: [],
    ...overrides,
  }) as OperationResponse<'GET /explain'>;

test('lists rule-based memberships below the heading, but only if there are any', () => {
  const heading = 'web-1 of east, clock 7, pillarenv base';
  const emptyMessage = '(it gets no pillar)';
  assert.deepEqual(formatExplanation(buildExplanation({}), undefined), [heading, emptyMessage]);
  assert.deepEqual(formatExplanation(buildExplanation({ rule_collections: ['debian', 'edge'] }), undefined), [
    heading,
    'a member by rule of debian, edge',
    emptyMessage,
  ]);
});

test('summarizes long lists of scopes and collections unless all are requested', () => {
  const ids = [...'abcdefghi'];
  const explanation = buildExplanation({ pillarenv: ids.join(','), rule_collections: ids });
  assert.deepEqual(formatExplanation(explanation, undefined).slice(0, 2), [
    'web-1 of east, clock 7, pillarenv 9 scopes (--layers lists them)',
    'a member by rule of 9 collections (--layers lists them)',
  ]);
  assert.equal(
    formatExplanation(explanation, undefined, { showsLayers: true })[1],
    `a member by rule of ${ids.join(', ')}`,
  );
});
