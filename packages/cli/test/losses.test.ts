import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { runWithStub, type StubResponses } from './stub-api.ts';

const skip = skipWithoutPrograms('git');

const MINION = '/masters/salt/minions/web-1';
const minion = { master: 'salt', id: 'web-1', collections: ['linux', 'shop'] };
const etag = '"x.y.1"';
const RESPONSES: StubResponses = {
  [`GET ${MINION}`]: { etag, body: minion },
  [`PUT ${MINION}`]: { body: minion },
  'GET /masters/salt': { etag, body: { id: 'salt', envs: ['prod', 'qa'], on_unknown_minion: 'refuse' } },
  'PUT /masters/salt': { body: {} },
  'GET /services/shop': {
    etag,
    body: {
      id: 'shop',
      types: [{ type: 'paid', schema: {} }, { type: 'sent' }],
      subscription: { events: ['pillar.*', 'task.*'] },
    },
  },
  'GET /services?limit=500': { body: { items: [], next_cursor: null } },
  'PUT /services/shop/subscription': { body: {} },
  'PUT /services/shop': { body: {} },
  'GET /collections/debian': {
    etag,
    body: { id: 'debian', rule: { field: 'id', op: 'glob', pattern: 'a*' } },
  },
  'PUT /collections/debian/rule': { body: {} },
  'GET /pillars/0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11': {
    etag,
    body: { pid: '0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11', name: 'key', is_secret: false },
  },
  'POST /pillars/0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11/seal': { body: {} },
  'GET /pillars/0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a12': { etag, body: { is_secret: true } },
  'POST /pillars/0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a12/replace': { body: {} },
};

let dir: string;
before(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'colonnade-losses-'));
  await writeFile(path.join(dir, 'rule.yaml'), '{field: id, op: glob, pattern: b*}');
});
after(() => rm(dir, { recursive: true, force: true }));

/** Commands that remove something although their names don't suggest it, with what they must say. */
const LOSSES: readonly [line: string, says: RegExp][] = [
  ['minion set salt web-1 --collection linux', /web-1 loses shop \(collections: linux, shop -> linux\)/u],
  ['minion set salt web-1', /web-1 loses linux, shop \(collections: linux, shop -> none\)/u],
  ['master set salt --env prod', /salt loses qa \(environments: prod, qa -> prod\)/u],
  ['service set shop --type paid --type sent', /shop loses paid \(schema\) \(types: /u],
  ['master set salt --clear-envs', /salt loses prod, qa /u],
  ['service set shop --clear-types', /shop loses paid \(schema\), sent /u],
  ['pillar replace 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a12 --value-file rule.yaml', /new value is a mapping/u],
  ['subscription set shop task.*', /shop loses pillar\.\* /u],
  ['collection rule set debian --file rule.yaml', /debian will lose its rule \{.*"a\*"\} and any members/u],
  [
    'pillar seal 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11',
    /the plain values in the history of 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 will be permanently removed/u,
  ],
];

for (const [line, expected] of LOSSES) {
  test(`${line}: a script is refused, and a person is asked`, async () => {
    const args = line.split(' ').map((word) => (word === 'rule.yaml' ? path.join(dir, word) : word));
    const script = await runWithStub(args, RESPONSES);
    assert.match(String(script.error), /nothing was changed.*add --yes/u);
    assert.match(String(script.error), expected);
    assert.deepEqual(script.changes, []);
    const refused = await runWithStub(args, RESPONSES, 'no\n');
    assert.match(String(refused.error), /not confirmed; nothing was done/u);
    assert.deepEqual(refused.changes, []);
    const confirmed = await runWithStub(args, RESPONSES, 'yes\n');
    assert.equal(confirmed.error, undefined);
    assert.equal(confirmed.changes.length, 1);
    const withYes = await runWithStub([...args, '--yes'], RESPONSES);
    assert.deepEqual([withYes.error, withYes.changes], [undefined, confirmed.changes]);
    assert.match(withYes.notes, /^(?:the secret is saved: .*\n)?$/u);
  });
}

test('refuses instead of asking once input has ended', async () => {
  const args = ['pillar', 'replace', '0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a12', '--value-file', '-'];
  assert.match(String((await runWithStub(args, RESPONSES, '[1]')).error), /add --yes/u);
});

test('technique write asks before it deletes a file', { skip }, async () => {
  const source = path.join(dir, 'motd');
  const target = path.join(dir, 'techniques/c/motd/1');
  execFileSync('git', ['init', '--quiet', dir]);
  await mkdir(source);
  await writeFile(path.join(source, 'technique.yaml'), 'instances: one');
  await writeFile(path.join(source, 'init.sls'), '{}');
  const write = (typed?: string) =>
    runWithStub(['technique', 'write', 'c/motd/1', source, '--repository', dir], {}, typed);
  assert.equal((await write('no\n')).error, undefined);
  await writeFile(path.join(target, 'notes'), '');
  assert.match(String((await write('no\n')).error), /not confirmed/u);
  assert.match(String((await write()).error), /techniques\/c\/motd\/1 loses notes .*add --yes/u);
  assert.equal((await write('yes\n')).error, undefined);
  assert.deepEqual(await readdir(target), await readdir(source));
});

test('does not ask when nothing is lost', async () => {
  for (const line of [
    'minion set salt web-1 --collection shop --collection linux --collection new',
    'minion set salt web-2 --collection shop',
    'master set salt --on-unknown-minion register',
  ]) {
    const responses = { ...RESPONSES, 'PUT /masters/salt/minions/web-2': { body: {} } };
    const { error, notes, changes } = await runWithStub(line.split(' '), responses);
    assert.deepEqual([error, notes, changes.length], [undefined, '', 1], line);
  }
});

test('minion add and minion remove leave the other collections as they are', async () => {
  const run = async (line: string) => await runWithStub(line.split(' '), RESPONSES);
  const added = await run('minion add salt web-1 --collection new --collection linux');
  assert.deepEqual(added.changes, [`PUT ${MINION} {"collections":["linux","shop","new"]}`]);
  const removed = await run('minion remove salt web-1 --collection linux --yes');
  assert.deepEqual(removed.changes, [`PUT ${MINION} {"collections":["shop"]}`]);
  const unknown = await run('minion remove salt web-1 --collection linux --collection web');
  assert.match(String(unknown.error), /web-1 was never added to web; it was added to: linux, shop/u);
  assert.deepEqual(unknown.changes, []);
});

test('minion remove says when a rule holds the membership', async () => {
  const ruled = { ...minion, rule_collections: ['shop', 'debian'] };
  const run = (line: string) =>
    runWithStub(`minion remove salt ${line} --yes`.split(' '), {
      [`GET ${MINION}`]: { etag, body: ruled },
      [`PUT ${MINION}`]: { body: ruled },
      'GET /minions?master=salt&limit=500': { body: { items: [{ ...ruled, etag }], next_cursor: null } },
      ...Object.fromEntries(['debian', 'linux'].map((id) => [`GET /collections/${id}`, { body: { id } }])),
    });
  assert.match(
    String((await run('web-1 --collection debian')).error),
    /the rule of debian keeps web-1 in it/u,
  );
  assert.match((await run('web-1 --collection shop')).notes, /the rule of shop keeps web-1 in it/u);
  assert.match((await run('* --collection debian')).notes, /the rule of debian keeps web-1 in it/u);
  for (const id of ['web-1', '*']) {
    const { code, notes } = await run(`${id} --collection linux`);
    assert.equal(code, 0);
    assert.doesNotMatch(notes, /rule/u);
  }
});

test('a reload accepts a repository whose last technique was deleted, but no other empty one', {
  skip,
}, async () => {
  await using dir = await tempDir('techniques');
  const commit = () => {
    const git = (...args: string[]) => execFileSync('git', args, { cwd: dir.path });
    git('init', '--quiet');
    git('add', '--all');
    git(
      '-c',
      'user.name=ann',
      '-c',
      'user.email=ann@example.com',
      'commit',
      '--allow-empty',
      '-qm',
      'Change',
    );
  };
  const reload = () =>
    runWithStub(['technique', 'reload', '--repository', dir.path], {
      'POST /pillars/search': { body: { items: [], next_cursor: null } },
    });
  await mkdir(path.join(dir.path, 'techniques/c/motd/1'), { recursive: true });
  await writeFile(path.join(dir.path, 'techniques/motd.yaml'), 'instances: one');
  commit();
  assert.match(String((await reload()).error), /has no techniques.*check --repository/u);
  await writeFile(path.join(dir.path, 'techniques/c/motd/1/technique.yaml'), 'instances: one');
  commit();
  await rm(path.join(dir.path, 'techniques'), { recursive: true });
  commit();
  assert.partialDeepStrictEqual(await reload(), { error: undefined, code: 0 });
});

test('omits the old value when a list was empty', async () => {
  const responses = { [`PUT ${MINION}`]: { body: minion } };
  const { notes } = await runWithStub('minion set salt web-1 --collection web'.split(' '), responses, '');
  assert.equal(notes, 'web-1 gets collections: web\n');
});

test('minion add --like copies memberships in their order, and says what it cannot copy', async () => {
  const NEW_MINION = '/masters/salt/minions/web-2';
  const responses = {
    ...RESPONSES,
    'GET /collections/linux': { body: { id: 'linux', rule: { field: 'ips', op: 'exists' } } },
    'GET /collections/shop': { body: { id: 'shop' } },
    'POST /pillars/search': { body: { items: [{ name: 'listen' }], next_cursor: null } },
    [`PUT ${NEW_MINION}`]: { body: {} },
  };
  const run = async (flags: string, overrides: StubResponses = {}) => {
    const result = await runWithStub(`minion add salt web-2 ${flags}`.split(' '), {
      ...responses,
      ...overrides,
    });
    return { ...result, changes: result.changes.filter((change) => change.startsWith('PUT')) };
  };
  const unknown = await run('--like web-1');
  assert.deepEqual(unknown.changes, [`PUT ${NEW_MINION} {"collections":["linux","shop"]}`]);
  assert.match(
    unknown.notes,
    /web-1 also has pillars of its own, which are not copied .*pillar create.*: listen/u,
  );
  assert.match(unknown.notes, /even if a minion does not match their rules: linux\n/u);
  const knownMinionResponses = {
    [`GET ${NEW_MINION}`]: { etag, body: { ...minion, id: 'web-2', collections: ['mine', 'shop'] } },
  };
  assert.deepEqual((await run('--like web-1', knownMinionResponses)).changes, [
    `PUT ${NEW_MINION} {"collections":["linux","shop","mine"]}`,
  ]);
  const failure = (status: number, code: string) => ({ status, body: { code, detail: code, status } });
  const limited = await run('--like web-1', {
    'GET /collections/shop': { body: { id: 'shop', parent_id: 'all', ancestors: [] } },
    'GET /collections/all': failure(403, 'forbidden'),
    'GET /collections/salt.00-stops': failure(403, 'forbidden'),
  });
  assert.deepEqual(limited.changes, unknown.changes);
  const failed = await run('--like web-1', { 'GET /collections/salt.00-stops': failure(500, 'internal') });
  assert.deepEqual(failed.changes, []);
  const dryRun = await run('--like web-1 --dry-run', knownMinionResponses);
  assert.deepEqual([dryRun.error, dryRun.changes], [undefined, []]);
  assert.match(String((await run('--yes')).error), /--collection or --like/u);
});

test("setting or previewing a rule prints the server's warnings", async () => {
  await using dir = await tempDir('doubt');
  const file = path.join(dir.path, 'rule.yaml');
  await writeFile(file, '{field: os.version, op: eq, value: 12}');
  const noMinions = { count: 0, minions: [] };
  const body = { matching: noMinions, joining: noMinions, leaving: noMinions, warnings: ['never equal'] };
  const responses = {
    ...RESPONSES,
    'PUT /collections/debian/rule': { body },
    'POST /collections/debian/rule/preview': { body },
  };
  for (const words of [['set', '--yes'], ['preview']]) {
    const { notes } = await runWithStub(
      ['collection', 'rule', ...words, 'debian', '--file', file],
      responses,
    );
    assert.match(notes, /warning: never equal/u, words[0]);
  }
});
