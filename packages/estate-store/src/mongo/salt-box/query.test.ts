import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convertDates, findQueryProblem } from './query.ts';

test('skips a query that runs code or uses a field that Salt.Box computes', () => {
  for (const [query, reason] of [
    [{ $or: [{ $where: 'true' }] }, /\$where/u],
    [{ $expr: { $function: {} } }, /\$function/u],
    [{ $and: [{ $nor: [{ 'extra.static.rack': 1 }] }] }, /"extra"/u],
    [{ $expr: { $eq: ['$extra.rack', 1] } }, /"extra"/u],
    [{ $or: [{ $jsonSchema: { not: { required: ['extra'] } } }] }, /\$jsonSchema/u],
    [{ $expr: { $not: { $getField: 'extra' } } }, /\$getField/u],
    [{ $expr: { $not: '$$ROOT.extra' } }, /\$\$ROOT/u],
    [{ last_activity_seconds: { $lt: 60 } }, /"last_activity_seconds"/u],
    [{ $and: [{ collection: { $nin: ['dmz'] } }] }, /"collection"/u],
    [{ $nor: [{ _id: '69d400000000000000000011' }] }, /"_id" with a string/u],
    [{ created: { $gt: '2026-02-30' } }, /invalid date 2026-02-30/u],
    [{ created: { $gt: '2026-13-01 00:00:00' } }, /invalid date/u],
    ['{}', /not a mapping/u],
  ] as const)
    assert.match(findQueryProblem(query) ?? '', reason);
});

test('allows grains and values that look like forbidden operators or fields', () => {
  for (const query of [{}, { 'grains.extra': '$where' }, { extras: 1 }, { a: { $elemMatch: { extra: 1 } } }])
    assert.equal(findQueryProblem(query), undefined);
});

test('converts the same strings to dates as Salt.Box', () => {
  const midnights = [
    '2026-01-02',
    '2026-01-02 00:00:00',
    '2026-01-02T00:00:00',
    '2026-01-02T00:00:00.000Z',
    '2026-01-02T03:00:00.000+03:00',
  ];
  assert.deepEqual(convertDates({ a: { $in: midnights } }), {
    a: { $in: midnights.map(() => new Date(Date.UTC(2026, 0, 2))) },
  });
  const others = ['2026-01-02T00:00:00Z', '2026-01-02T00:00:00.000-03:00', '2026-1-2', new Date(0), null];
  assert.deepEqual(convertDates(others), others);
});
