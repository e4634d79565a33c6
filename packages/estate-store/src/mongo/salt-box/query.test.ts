import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findObstacle } from './query.ts';

test('a query with code, or with a field that Salt.Box computes, is not run', () => {
  for (const [query, why] of [
    [{ $or: [{ $where: 'true' }] }, /\$where/u],
    [{ $expr: { $function: {} } }, /\$function/u],
    [{ $and: [{ $nor: [{ 'extra.static.rack': 1 }] }] }, /"extra"/u],
    [{ $expr: { $eq: ['$extra.rack', 1] } }, /"extra"/u],
    [{ last_activity_seconds: { $lt: 60 } }, /"last_activity_seconds"/u],
    ['{}', /no mapping/u],
  ] as const)
    assert.match(findObstacle(query) ?? '', why);
});

test('grains and values may have those names', () => {
  for (const query of [{}, { 'grains.extra': '$where' }, { extras: 1 }, { a: { $elemMatch: { extra: 1 } } }])
    assert.equal(findObstacle(query), undefined);
});
