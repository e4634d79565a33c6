import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { asOutlineYaml, parseUserInput, stringifyOrdered, type Value } from '@colonnade/value';
import { deliver, type LayersByName, type TestLayer } from '../../test/outlines.ts';

const outline = (yaml: string, hidden = false): TestLayer => ({
  outline: parseUserInput(yaml, asOutlineYaml).value,
  hidden,
});
const toNames = (layers: Record<string, TestLayer>): LayersByName =>
  Object.fromEntries(Object.entries(layers).map(([name, layer]) => [name, { layers: [layer] }]));
const deliverAsJson = (layers: Record<string, TestLayer>, name: string, mode?: 'blind') =>
  stringifyOrdered(deliver(toNames(layers), mode)[name] ?? null);

test('resolves facts and siblings, preserves types, and does not rescan resolved text', () => {
  const app = outline(
    `{port: !ref db:port, node: !text '\${colonnade:host}@\${colonnade:master}:\${app:port} \${db:note} $\${x}'}`,
  );
  const db = { plain: { port: 5432n, note: `\${db:port}`, '!key': 1n } };
  assert.equal(deliverAsJson({ app, db }, 'app'), `{"port":5432,"node":"web-1@m1:5432 \${db:port} \${x}"}`);
  assert.equal(deliverAsJson({ app: outline('!ref db'), db }, 'app'), stringifyOrdered(db.plain));
});

test('a value with numeric keys or bytes keeps its markers, even through a reference', () => {
  const redis = outline('{6379: !!binary AAE=, "6379": text, "!a": 1}', true);
  assert.equal(deliverAsJson({ redis, app: outline('[!ref redis:6379]') }, 'app'), '[{"!binary":"AAE="}]');
  assert.equal(deliverAsJson({ redis, app: outline(`!ref redis:'6379'`) }, 'app'), '"text"');
  assert.equal(
    deliverAsJson({ redis, app: outline('!ref redis') }, 'app'),
    '{"!int 6379":{"!binary":"AAE="},"6379":"text","!!a":1}',
  );
});

test('an error names both paths and suggests a fix', () => {
  const db = outline('{password: !sealed 00000000000a, list: [1], on: true}'.replace('on:', 'up:'));
  for (const [yaml, message] of [
    ['!ref db:host', 'app:x: the minion has no db:host'],
    ['!ref db', 'app:x: db holds a secret, so use !secret-ref instead of !ref'],
    [`!text '\${db:password}'`, 'app:x: db:password holds a secret, so use !secret-text instead of !text'],
    [`!text '\${db:up}'`, 'app:x: db:up is neither a string nor an integer, so it cannot be used in !text'],
    ['!ref db:list:0', 'app:x: db:list:0 points into a list'],
    ['!ref rule/a', 'app:x: rule/a is a policy definition'],
    ['!ref app', 'app:x: its references form a cycle'],
  ]) {
    for (const mode of ['opened', 'blind'] as const)
      assert.throws(() => deliver(toNames({ db, app: outline(`x: ${yaml}`) }), mode), {
        code: 'value_invalid',
        message,
      });
  }
});

test('a plain reference cannot discover the keys of a whole secret', () => {
  const rest = { vault: { whole: { known: 'x' } }, alias: outline('!secret-ref vault', true) };
  for (const path of ['vault:known', 'vault:unknown', 'alias:unknown'])
    assert.throws(() => deliver(toNames({ ...rest, app: outline(`!ref ${path}`) })), /holds a secret/u);
});

test("a stamp changes only when its secret's inputs change", () => {
  const stamp = (db: string) =>
    deliverAsJson({ db: outline(db), url: outline(`!secret-text '\${db:a}@\${db:host}'`) }, 'url', 'blind');
  const first = stamp('{a: !sealed 00000000000a, host: x, port: 1}');
  assert.match(first, /^\{"\$enc":\{"stamp":"[0-9a-f]{32}"\}\}$/u);
  assert.equal(stamp('{a: !sealed 00000000000a, host: x, port: 2}'), first);
  assert.notEqual(stamp('{a: !sealed 00000000000b, host: x, port: 1}'), first);
  assert.notEqual(stamp('{a: !sealed 00000000000a, host: y, port: 1}'), first);
});

test('the stamp of a reference into a whole secret follows the references in its other layers', () => {
  const stamp = (host: string) => {
    const layers = [{ whole: { key: 'k' } }, outline(`url: !secret-text '\${db:key}@\${host}'`, true)];
    const rest = toNames({ host: { plain: host }, app: outline('!secret-ref db:url') });
    return stringifyOrdered(deliver({ ...rest, db: { strategy: 'deep', layers } }, 'blind').app ?? null);
  };
  assert.equal(stamp('x'), stamp('x'));
  assert.notEqual(stamp('x'), stamp('y'));
});

test('allows a chain of 32 references, whatever order they are resolved in', () => {
  const chain = (length: number) =>
    Array.from({ length: length + 1 }, (_, i): [string, Value] => [
      `k${i}`,
      i === 0 ? { '!sealed': '00000000000a' } : { '!secret-ref': `c:k${i - 1}` },
    ]);
  for (const order of ['slice', 'toReversed'] as const) {
    const buildChainNames = (length: number) =>
      toNames({ c: { outline: Object.fromEntries(chain(length)[order]()) } });
    assert.equal((deliver(buildChainNames(32)).c as { k32: string }).k32, 'secret 00000000000a');
    assert.throws(() => deliver(buildChainNames(33)), /more than 32 references are chained together/u);
  }
});

test('rejects cycles, doubling chains, many large strings and a 10,000-deep reference in bounded memory and time', () => {
  const script = `
    import { deliver } from ${JSON.stringify(new URL('../../test/outlines.ts', import.meta.url).href)};
    const chain = (length, step, end) => Object.fromEntries(
      Array.from({ length }, (_, i) => ['k' + i, i === length - 1 ? end : step('c:k' + (i + 1))]));
    const ref = (path) => ({ '!ref': path });
    for (const outline of [
      chain(20, ref, ref('c:k0')),
      chain(32, (path) => ({ '!text': ('$' + '{' + path + '}').repeat(2) }), 'x'.repeat(1000)),
      chain(30, (path) => [ref(path), ref(path)], 'x'),
      chain(10_000, ref, 1n),
      chain(20, (path) => [[ref(path)]], 1n),
    ]) {
      try { deliver({ c: { layers: [{ outline }] } }); } catch (error) { console.log(error.message); }
    }
    const many = (length, item) => ({ outline: Array.from({ length }, () => ({ ...item })), hidden: true });
    const big = { layers: [{ plain: 'x'.repeat(250_000) }] };
    const texts = { layers: [many(2000, { '!text': ('$' + '{big}').repeat(4) })] };
    const wholeAndOwn = { strategy: 'deep', layers: [{ whole: 1n }, many(2000, ref('c'))] };
    for (const names of [{ big, c: texts }, { c: wholeAndOwn }]) {
      const app = { layers: [{ outline: ref('c') }] };
      try { deliver({ ...names, app }, 'blind'); } catch (error) { console.log(error.message); }
    }`;
  const options = { encoding: 'utf8', timeout: 120_000 } as const;
  const output = execFileSync(
    process.execPath,
    ['--max-old-space-size=96', '--input-type=module', '-e', script],
    options,
  );
  assert.deepEqual(output.trim().split('\n'), [
    'c:k0: its references form a cycle',
    "c:k0: references add more than 1048576 bytes to the minion's pillar",
    "c:k0:0: references add more than 1048576 bytes to the minion's pillar",
    'c:k0: more than 32 references are chained together',
    'c: references nest it deeper than 32 levels',
    "app: references add more than 1048576 bytes to the minion's pillar",
    'app: c holds a secret, so use !secret-ref instead of !ref',
  ]);
});

test('!remove drops an inherited key, and a more specific layer can set it again', () => {
  const base = { plain: { port: 80n, tls: { on: true, old: 1n }, log: { level: 'info' } } };
  const removalLayer = outline('port: !remove\ntls: {old: !remove }\nlog: !remove\nnever: !remove\n');
  const mergeAsJson = (layers: TestLayer[], strategy: 'deep' | 'whole' = 'deep') =>
    stringifyOrdered(deliver({ app: { strategy, layers } }).app ?? null);
  assert.equal(mergeAsJson([base, removalLayer]), '{"tls":{"on":true}}');
  assert.equal(mergeAsJson([{ whole: base.plain }, removalLayer]), '{"tls":{"on":true}}');
  assert.equal(
    mergeAsJson([base, removalLayer, { plain: { log: { to: 'file' } } }]),
    '{"tls":{"on":true},"log":{"to":"file"}}',
  );
  assert.equal(mergeAsJson([base, removalLayer], 'whole'), '{"tls":{}}');
  assert.equal(mergeAsJson([outline('{a: !ref gone, b: 1}'), outline('a: !remove')]), '{"b":1}');
  const app = { strategy: 'deep', layers: [base, removalLayer] } as const;
  assert.throws(() => deliver({ app, other: { layers: [outline('!ref app:port')] } }), {
    message: 'other: the minion has no app:port',
  });
});

test('removing a key of a whole secret changes its stamp', () => {
  const stamps = ['{}', 'a: !remove', 'b: !remove', 'a: null'].map((yaml) =>
    stringifyOrdered(
      deliver({ app: { strategy: 'deep', layers: [{ whole: { a: 1n } }, outline(yaml)] } }, 'blind'),
    ),
  );
  assert.equal(new Set(stamps).size, 4);
});
