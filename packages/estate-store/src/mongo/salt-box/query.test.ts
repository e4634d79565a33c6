import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findObstacle } from './query.ts';

test('skips a query that runs code or uses a field that Salt.Box computes', () => {
  for (const [query, why] of [
    [{ $or: [{ $where: 'true' }] }, /\$where/u],
    [{ $expr: { $function: {} } }, /\$function/u],
    [{ $and: [{ $nor: [{ 'extra.static.rack': 1 }] }] }, /"extra"/u],
    [{ $expr: { $eq: ['$extra.rack', 1] } }, /"extra"/u],
    [{ last_activity_seconds: { $lt: 60 } }, /"last_activity_seconds"/u],
    ['{}', /not a mapping/u],
  ] as const)
    assert.match(findObstacle(query) ?? '', why);
});

test('allows grains and values that look like forbidden operators or fields', () => {
  for (const query of [{}, { 'grains.extra': '$where' }, { extras: 1 }, { a: { $elemMatch: { extra: 1 } } }])
    assert.equal(findObstacle(query), undefined);
});
