import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringifyCanonical } from '@colonnade/value';
import { z } from 'zod';
import { OPERATIONS } from '../http/index.generated.ts';
import { decode, encodeText, int } from './codec.ts';
import { toTolerantSchema } from './tolerant.ts';

const zNode = z.strictObject({
  op: z.enum(['create']),
  count: int().optional(),
  get children() {
    return z.array(z.discriminatedUnion('kind', [z.strictObject({ kind: z.literal('node'), node: zNode })]));
  },
});

test('unknown fields and values pass at any depth, and are written back unchanged', () => {
  const node = { op: 'move', count: 2n, children: [], later: [1n] };
  const text = stringifyCanonical({ op: 'create', children: [{ kind: 'node', node, later: true }] });
  assert.throws(() => decode(zNode, text), { code: 'bad_request' });
  const decoded = decode(toTolerantSchema(zNode), text);
  assert.equal(decoded.children[0]?.node.count, 2);
  assert.equal(encodeText(toTolerantSchema(zNode), decoded), text);
});

test('a service drops unknown fields at any depth, and still rejects an unknown value', () => {
  const schema = toTolerantSchema(zNode, 'drop');
  const node = { op: 'create', children: [] };
  const children = [{ kind: 'node', node: { ...node, later: [1n] }, later: true }];
  assert.deepEqual(decode(schema, stringifyCanonical({ op: 'create', children, later: 'x' })), {
    op: 'create',
    children: [{ kind: 'node', node }],
  });
  assert.throws(() => decode(schema, '{"op":"move","children":[]}'), { field: 'op' });
});

test('known fields are still checked', () => {
  assert.throws(() => decode(toTolerantSchema(zNode), '{"op":"create","children":7}'), { field: 'children' });
});

test('no response schema retains a closed object or enumeration', () => {
  for (const { name, answer } of OPERATIONS) {
    const schema = z.toJSONSchema(toTolerantSchema(answer as z.ZodType), {
      io: 'input',
      unrepresentable: 'any',
    });
    assert.doesNotMatch(JSON.stringify(schema), /"additionalProperties":false|"enum":/u, name);
  }
});
