import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as h from '@colonnade/test-support/estate-store/harness';
import { parseValue, stringifyOrdered, type Value } from '@colonnade/value';

/** Written as JSON text, so that the number types are visible. */
const TEXTS = [
  'null',
  'true',
  'false',
  '""',
  '0',
  '1',
  '-1',
  '1.0',
  '-0.0',
  '0.0',
  '9007199254740993',
  '9223372036854775807',
  '-9223372036854775808',
  '1e+16',
  '1e-07',
  '5e-324',
  '1.7976931348623157e+308',
  '0.1',
  '"\\u0000\\u001f\\u007f"',
  '"\\ud83e\\udd8a 漢字 \\u2028 ё"',
  '[]',
  '{}',
  '[[],{},[null]]',
  '{"__proto__":{"a":1},"constructor":2,"toString":3.0}',
  '{"\\ud83e\\udd8a":1,"\\uffff":2,"":3}',
  '{"zeta":1,"22":2,"*":3,"alpha":{"b":1,"10":{},"a":2}}',
  '{"b":1,"a":{"d":1,"c":2}}',
  `${'['.repeat(40)}1.0${']'.repeat(40)}`,
  `"${'long '.repeat(50_000)}"`,
];

export function testValues(create: h.CreateHarness): void {
  test('values keep their type and every digit in pillars, versions, snapshots and events', async () => {
    await h.withStore(create, async (store, harness) => {
      const values = TEXTS.map((text): Value => parseValue(text));
      const pid = (i: number) => `p${i}`;
      for (const [i, value] of values.entries()) {
        const idempotency = {
          scope: pid(i),
          fingerprint: 'f',
          response: value,
          expiresAtMs: Date.now() + 60_000,
        };
        const events = [{ type: 't', subject: 's', data: value }];
        await store.write(
          h.batch([h.createPillar(pid(i), { value, pillarenv: pid(i) })], events, { idempotency }),
        );
      }
      await using reopened = await harness.openStore();
      await using reader = await harness.openReader();
      const outbox = await reopened.readOutbox(100);
      const { scopes } = await h.takeSnapshot(reader, { scopes: values.map((_, i) => pid(i)) });
      for (const [i, value] of values.entries()) {
        const storedCopies = [
          (await reopened.getPillar(pid(i)))?.value,
          (await reopened.listVersions(pid(i)))[0]?.value,
          scopes.get(pid(i))?.[0]?.value,
          outbox[i]?.data,
          (await reopened.findSavedResponse(pid(i)))?.response,
        ];
        for (const actual of storedCopies) {
          assert.deepStrictEqual(actual, value);
          assert.equal(stringifyOrdered(actual as Value), stringifyOrdered(value));
        }
      }
    });
  });

  test("a secret's key order survives a rewrap, and is kept until the value changes", async () => {
    await h.withStore(create, async (store) => {
      const sealed = (kid: string, order = '') => parseValue(`{"$enc":{"kid":"${kid}"}${order}}`);
      const ORDER = ',"$order":"n 1,0"';
      await h.writeTick(store, h.createPillar('p', { value: sealed('a', ORDER), isSecret: true }));
      const { rows } = await store.listSealed('a', { after: undefined, limit: 10 });
      assert.deepEqual(rows[0]?.value, sealed('a'));
      assert.equal(await store.swapSealed([{ pid: 'p', from: sealed('a'), to: sealed('b') }]), 1);
      assert.deepEqual((await store.getPillar('p'))?.value, sealed('b', ORDER));
      const change = { pid: 'p', expectTick: undefined, value: sealed('c'), isSecret: true };
      await h.writeTick(store, { kind: 'pillar.update', ...change });
      assert.deepEqual((await store.getPillar('p'))?.value, sealed('c'));
      const versions = (await store.listVersions('p')).map(({ value }) => value);
      assert.deepEqual(versions, [sealed('b', ORDER), sealed('c')]);
    });
  });

  test('names and IDs in any script are preserved, and are compared byte by byte', async () => {
    await h.withStore(create, async (store) => {
      const names = ['é', 'e\u0301', 'É', 'ё', '漢字', '🦊', 'a b', "'", '"', '%', '_', '\\', ' '];
      await h.writeTick(
        store,
        ...names.map((name, i) => h.createPillar(`p${i}`, { name, value: BigInt(i) })),
      );
      for (const [i, name] of names.entries()) {
        const pillar = await store.findPillar('root', 'root', name, 'base');
        assert.equal(pillar?.pid, `p${i}`);
        assert.equal(pillar?.name, name);
      }
    });
  });
}
