import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseValue } from '@colonnade/value';
import { createSchemaEngine } from './schema-engine.ts';

test('rejects saving a schema that the validator gets wrong, but still runs one that is already stored', async () => {
  await using schemas = createSchemaEngine({ timeLimitMs: 60_000 });
  for (const [text, message] of [
    ['{"if":{"properties":{"a":true}},"unevaluatedProperties":false}', /\/unevaluatedProperties: .*"if"/u],
    [
      '{"$ref":"#/$defs/a","$defs":{"a":{"contains":{"const":1}}},"unevaluatedItems":false}',
      /\/unevaluatedItems/u,
    ],
    ['{"properties":{"__proto__":false}}', /__proto__/u],
  ] as const) {
    await assert.rejects(schemas.check('one', parseValue(text)), { code: 'unprocessable', message });
    assert.deepEqual(await schemas.findViolations('one', parseValue(text), {}), []);
  }
  await schemas.check(
    'one',
    parseValue('{"allOf":[{"properties":{"a":{"if":true}}}],"unevaluatedProperties":false}'),
  );
});
