import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { runWithStub, type StubResponses } from './stub-api.ts';

const RESPONSES: StubResponses = {
  'POST /pillars': { body: { name: 'db' } },
  'GET /pillars/0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11': {
    etag: '"x.y.1"',
    body: { pid: '0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11', is_secret: true },
  },
  'POST /pillars/0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11/replace': { body: {} },
};
const MAPPING = '{"port":5432,"user":"shop"}';

let dir: string;
before(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'colonnade-values-'));
  for (const name of ['a.json', 'a.JSON', 'a.key', 'a'])
    await writeFile(path.join(dir, name), `${MAPPING}\n`);
  for (const name of ['a.yaml', 'a.Yml']) await writeFile(path.join(dir, name), 'user: shop\nport: 5432\n');
  await writeFile(path.join(dir, 'b.key'), 'n3w\n');
  await writeFile(path.join(dir, 'salt.yaml'), 'on_boot: yes\nmode: 0644\n');
});
after(() => rm(dir, { recursive: true, force: true }));

const extractValue = ([change = '']: string[]) => /"value":(.*)\}$/u.exec(change)?.[1];
const replace = (file: string, ...extraArgs: string[]) =>
  runWithStub(
    [
      'pillar',
      'replace',
      '0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11',
      '--value-file',
      path.join(dir, file),
      ...extraArgs,
    ],
    RESPONSES,
  );

test('the file extension decides how a secret is parsed, as for a plain pillar', async () => {
  for (const secretFlags of [[], ['--secret']]) {
    for (const file of ['a.json', 'a.JSON', 'a.yaml', 'a.Yml']) {
      const args = ['pillar', 'create', 'db', '--root', '--value-file', path.join(dir, file), ...secretFlags];
      const { error, changes } = await runWithStub(args, RESPONSES);
      assert.equal(error, undefined);
      assert.equal(extractValue(changes), MAPPING, `${file} ${secretFlags}`);
    }
  }
  assert.equal(extractValue((await replace('a.json', '--yes')).changes), MAPPING);
  assert.equal(extractValue((await replace('a.json', '--as', 'text')).changes), JSON.stringify(MAPPING));
  assert.equal(extractValue((await replace('a.key', '--yes')).changes), JSON.stringify(MAPPING));
});

test('replace refuses a likely type change when pillar-api does not report the old type', async () => {
  assert.match(String((await replace('a.yaml')).error), /new value is a mapping, .*--as text\)\. .*--yes/u);
  assert.match(
    String((await replace('a.key')).error),
    / looks like JSON; if the old value was a mapping, use --as json\)\. .*--yes/u,
  );
  assert.match(
    (await replace('b.key')).notes,
    /^\S+ has only one line, .*\nthe secret is saved: text, 3 characters\n$/u,
  );
  assert.equal((await replace('a.yaml', '--as', 'yaml')).notes, 'the secret is saved: mapping, 2 keys\n');
});

test('reads YAML the way Salt and imports do', async () => {
  const args = ['pillar', 'create', 'db', '--root', '--value-file', path.join(dir, 'salt.yaml')];
  assert.equal(extractValue((await runWithStub(args, RESPONSES)).changes), '{"mode":644,"on_boot":true}');
});

async function createFromYaml(text: string, ...extraArgs: string[]) {
  const file = path.join(dir, 'cut.yaml');
  await writeFile(file, `user: a\n${text}\n`);
  return await runWithStub(
    ['pillar', 'create', 'db', '--root', '--value-file', file, ...extraArgs],
    RESPONSES,
  );
}

test('refuses a secret that YAML would truncate or respell', async () => {
  const wholeSecrets = ['#Xy12', 'ab #Xy12', '&Xy12 cd', '{a: ab,Xy12}', '0012_345', '1.10', 'no'];
  const fields = [
    '!secret ab #Xy12',
    '!secret #Xy12',
    '{a: !secret ab,Xy12}',
    '!secret {value: 0012_345}',
    '[!secret ab,Xy12]',
    '[!secret ab,]',
    '{a: !secret ab,}',
  ];
  for (const [text, ...args] of [
    ...wholeSecrets.map((text) => [text, '--secret']),
    ...fields.map((text) => [text]),
  ]) {
    const { error, changes } = await createFromYaml(`password: ${text}`, ...args);
    assert.match(String(error), /cut\.yaml, line 2: .*quote it/u, text);
    assert.doesNotMatch(String(error).replace(dir, ''), /Xy12|345/u);
    assert.deepEqual(changes, []);
  }
});

test('accepts comments that cannot be part of a secret, and warns about an empty field', async () => {
  assert.equal((await createFromYaml('password: #Xy12')).notes, '');
  for (const [text = '', ...args] of [
    ['port: 1 # note\npassword: !secret "ab #cd" # note'],
    ['# note\npassword: ab#cd\npin: "0012" # note\nport: 5432\nlist: [a,b]', '--secret'],
    ['keys: [!secret a, !secret b,!secret "c,d",e, !secret f, plain]'],
    ['db: {password: !secret ab,port: 5432}'],
    ['host: !ref db:host # note', '--secret'],
    ['password: !generate\n  type: password # note\n  length: 032', '--secret'],
  ])
    assert.equal((await createFromYaml(text, ...args)).changes.length, 1, text);
  assert.match(
    (await createFromYaml('password:', '--secret')).notes,
    /^warning: \S+, line 2: a field of the secret is empty\D*\n/u,
  );
});

test("a lookup secret and a task's secrets are refused too, although they have no tag", async () => {
  const file = path.join(dir, 'untagged.yaml');
  await writeFile(file, 'pin: ab #Xy12\n', { mode: 0o600 });
  const pid = '0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a12';
  const name = 'colonnade_secret/db';
  const responses = {
    [`GET /pillars/${pid}`]: { etag: '"x.y.1"', body: { pid, name, hidden: true, outline: null } },
  };
  for (const args of [
    ['template', 'defaults', 'ship', '--secrets', file],
    ['pillar', 'set', pid, '--value-file', file],
    ['pillar', 'create', name, '--root', '--value-file', file],
    ['pillar', 'create', name, '--root', '--value', 'ab #Xy12', '--as', 'yaml'],
  ]) {
    const { error, changes } = await runWithStub(args, responses);
    assert.match(String(error), /line 1: a comment after .*Nothing was stored/u, args.join(' '));
    assert.deepEqual(changes, []);
  }
});

test('suggests --as text for a number that exceeds 64 bits', async () => {
  const args = ['pillar', 'create', 'n', '--root', '--value', '12345678901234567890123'];
  assert.match(String((await runWithStub(args, RESPONSES)).error), /--as text/u);
});
