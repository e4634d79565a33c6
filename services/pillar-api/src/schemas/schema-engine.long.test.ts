import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromPlain } from '@colonnade/value';
import { createSchemaEngine } from './schema-engine.ts';

const slow = { type: 'string', pattern: '^(a+)+$' };
const long = `${'a'.repeat(60)}!`;
const timeoutError = { code: 'unprocessable', message: /the pattern "\^\(a\+\)\+\$" takes longer/u };

test('aborts a pattern that would run forever, and still answers later requests', async () => {
  await using schemas = createSchemaEngine({ waitLimitMs: 60_000 });
  const schema = fromPlain({ properties: { x: slow } });
  const stuck = schemas.findViolations('one', schema, fromPlain({ x: long }));
  const queued = schemas.findViolations('one', schema, fromPlain({ x: 'aa' }));
  const wrong = schemas.check('one', fromPlain({ type: 'int' }));
  const refused = { code: 'unprocessable', field: 'schema' };
  await Promise.all([assert.rejects(stuck, timeoutError), assert.rejects(wrong, refused)]);
  assert.deepEqual(await queued, []);
  await assert.rejects(schemas.applyDefaults('one', schema, new Map([['x', long]])), timeoutError);
  const { applied } = await schemas.applyDefaults('one', schema, new Map([['x', 'a']]));
  assert.deepEqual(applied, ['x']);
});

test('keeps rejecting a request that timed out, but accepts others for the same schema', async () => {
  await using schemas = createSchemaEngine({ waitLimitMs: 15_000 });
  const schema = fromPlain({ properties: { x: slow } });
  const applyDefault = (value: string) => schemas.applyDefaults('one', schema, new Map([['x', value]]));
  const first = applyDefault(long);
  const others = Array.from({ length: 15 }, () => applyDefault(long));
  const order: string[] = [];
  void first.catch(() => order.push('first'));
  // This request is queued last, and would time out waiting if all the others actually ran.
  const good = applyDefault('aa').then(() => order.push('good'));
  await Promise.all([first, ...others].map((pending) => assert.rejects(pending, timeoutError)));
  await good;
  assert.deepEqual(order, ['first', 'good']);
  await assert.rejects(applyDefault(long), timeoutError);
});

test('callers take turns, so a slow caller delays another by only one turn', async () => {
  await using schemas = createSchemaEngine({ waitLimitMs: 60_000 });
  const schema = fromPlain({ properties: { x: slow } });
  const order: string[] = [];
  const bad = Array.from({ length: 4 }, (_, n) =>
    schemas
      .findViolations('mallory', schema, fromPlain({ x: `${long}${n}` }))
      .catch(() => order.push(`mallory ${n}`)),
  );
  const good = schemas.check('alice', true).then(() => order.push('alice'));
  await Promise.all([...bad, good]);
  assert.deepEqual(order, ['mallory 0', 'alice', 'mallory 1', 'mallory 2', 'mallory 3']);
});

test('rejects requests immediately when the queue is full, with a lower limit per caller', async () => {
  await using schemas = createSchemaEngine({ waitLimitMs: 60_000 });
  const schema = fromPlain({ pattern: '^(a+)+$' });
  const first = assert.rejects(schemas.findViolations('one', schema, long), { code: 'unprocessable' });
  const rest = Array.from({ length: 64 }, (_, n) => schemas.check(`caller ${n >> 4}`, true));
  await assert.rejects(schemas.check('caller 9', true), {
    code: 'overloaded',
    message: /^too many schemas/u,
  });
  await first;
  await Promise.all(rest);
  const again = assert.rejects(schemas.findViolations('one', schema, `${long}!`), { code: 'unprocessable' });
  const sameCallerChecks = Array.from({ length: 16 }, () => schemas.check('one', true));
  await assert.rejects(schemas.check('one', true), { code: 'overloaded', message: /of your schemas/u });
  await schemas.check('two', true);
  await again;
  await Promise.all(sameCallerChecks);
});

test('tells a caller that has waited too long to try again', async () => {
  await using schemas = createSchemaEngine({ timeLimitMs: 2000, waitLimitMs: 200 });
  const stuck = assert.rejects(schemas.findViolations('one', fromPlain(slow), long), timeoutError);
  await assert.rejects(schemas.check('two', true), { code: 'overloaded', message: /within 200 ms/u });
  await stuck;
});

test('in a batch, each value gets its own result, and only an endless one fails', async () => {
  await using schemas = createSchemaEngine({ batchSize: 8, waitLimitMs: 60_000 });
  const check = (...texts: string[]) =>
    Promise.all(
      texts.map((text) =>
        schemas.findViolations('one', { pattern: '^(a+)+$' }, text).then(
          ({ length }) => length,
          ({ code }) => code,
        ),
      ),
    );
  assert.deepEqual(await check('a', 'b', 'b', 'a', 'a'), [0, 1, 1, 0, 0]);
  assert.deepEqual(await check('a', 'b', `${'a'.repeat(60)}b`, 'a'), [0, 1, 'unprocessable', 0]);
});
