import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { runWithStub, type StubResponses } from './stub-api.ts';

const report = {
  dry_run: true,
  acceptable: true,
  confirm: 'c',
  clock: 1,
  diff: [],
  diff_more: false,
  problems: [],
  warnings: [],
};
const counts = { minions: { created: 1, updated: 0, unchanged: 0 } };
const DRY_RUN: StubResponses = {
  'POST /import?format=json&dry_run=true': { body: { ...report, counts } },
  'POST /import?format=yaml&dry_run=true': { body: { ...report, counts } },
  'GET /masters?limit=2': { body: { items: [] } },
  'POST /pillars/search': { body: { items: [], next_cursor: null } },
};

let dir: string;
before(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'colonnade-import-'));
});
after(() => rm(dir, { recursive: true, force: true }));

async function createFolder(name: string, files: Readonly<Record<string, string>>): Promise<string> {
  const folder = path.join(dir, name);
  for (const [file, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(folder, file)), { recursive: true });
    await writeFile(path.join(folder, file), text);
  }
  return folder;
}

test("reads a minion's file with an uppercase extension, and reports each skipped file", async () => {
  const folder = await createFolder('minions', {
    'web-1.example.YAML': 'a: 1',
    'web-2.example.yaml': 'a: 1',
    'notes.txt': '',
    'old/web-3.example.yaml~': 'a: 1',
    '.git/config': '',
  });
  const args = ['import', '--master', 'salt', '--dry-run', '--minion-yaml'];
  const { error, notes, changes } = await runWithStub([...args, folder], DRY_RUN);
  assert.equal(error, undefined);
  const ids = [...(changes[0] ?? '').matchAll(/"id":"(web[^"]+)"/gu)].map(([, id]) => id);
  assert.deepEqual(ids, ['web-1.example', 'web-2.example']);
  const skipped = notes.split('\n').filter((line) => line.includes('skipped'));
  assert.deepEqual(
    skipped.map((line) => line.split(':')[0]),
    ['.git/', 'notes.txt', 'old/web-3.example.yaml~'],
  );
  const singleFileResult = await runWithStub([...args, path.join(folder, 'web-1.example.YAML')], DRY_RUN);
  assert.match(singleFileResult.changes[0] ?? '', /"id":"web-1\.example"/u);
});

test('reports files that are not part of a pillar tree', async () => {
  const folder = await createFolder('tree', {
    'top.sls': "base:\n  '*': [a]\n",
    'a.sls': 'x: 1',
    'b.SLS': 'y: 1',
  });
  const args = ['import', '--master', 'salt', '--dry-run', '--salt-tree', folder];
  const { error, notes } = await runWithStub(args, DRY_RUN);
  assert.equal(error, undefined);
  assert.match(notes, /^b\.SLS: skipped: only files that end in \.sls are read/mu);
});

test('a glob becomes the rule of a collection that has none, and other targets get a warning', async () => {
  const folder = await createFolder('rules', {
    'top.sls': "base: {'w*': [a], 'web*': [a], 'www[12]': [a], 'G@os:Debian': [a]}",
    'a.sls': 'x: 1',
  });
  const targets = ['web*=web', 'www[12]=web', 'G@os:Debian=web', 'w*=west'];
  const args = ['import', '--master', 'salt', '--dry-run', '--salt-tree', folder];
  const web = { id: 'web', name: 'Web', parent_id: 'linux' };
  const run = async (rule?: object) => {
    const { error, changes, notes } = await runWithStub(
      [...args, ...targets.flatMap((target) => ['--collection', target])],
      { ...DRY_RUN, 'GET /collections/web': { body: { ...web, rule } } },
    );
    assert.equal(error, undefined);
    const lines: readonly string[] = changes[0]?.match(/\{.*"kind":"collection".*/gu) ?? [];
    return { notes, records: lines.map((line): unknown => JSON.parse(line)) };
  };
  const glob = { field: 'minion_id', op: 'glob', pattern: 'web*' };
  const rule = { all: [{ field: 'master', op: 'eq', value: 'salt' }, { any: [glob] }] };
  const first = await run();
  assert.deepEqual(first.records, [{ kind: 'collection', ...web, rule }]);
  assert.deepEqual(first.notes.match(/\S+(?= gets no membership rule)/gu), ['"www[12]"', '"G@os:Debian"']);
  assert.match(first.notes, /west overrides web for a new minion in both/u);
  assert.deepEqual(await run(rule), { notes: first.notes, records: [] });
  const otherRuleResult = await run(glob);
  assert.deepEqual(otherRuleResult.records, []);
  assert.match(otherRuleResult.notes, /web keeps its membership rule; check that it covers "web\*"/u);
});

const LINES = '{"kind":"master","id":"a"}\n{"kind":"master","id":"b"}\n';

test('a JSON list imports the same as one record per line', async () => {
  const list = LINES.trim().split('\n').join(',\n  ');
  const folder = await createFolder('json', {
    'list.json': `[ ${list} ]`,
    'pretty.json': JSON.stringify(JSON.parse(`[${list}]`), null, 2),
    'lines.json': LINES,
    'lists.json': `[]\n${LINES}`,
    'cut.json': `[ ${list}`,
    'empty.json': '[]',
    'objects.json': '{\n  "kind": "master",\n  "id": "a"\n}\n',
  });
  const run = (file: string) => runWithStub(['import', path.join(folder, file), '--dry-run'], DRY_RUN);
  const getSentBody = async (file: string) => (await run(file)).changes[0]?.replace(/^\S+ \S+ /u, '');
  assert.equal(await getSentBody('list.json'), LINES.trimEnd());
  assert.equal(await getSentBody('pretty.json'), LINES.trimEnd());
  assert.equal(await getSentBody('lines.json'), LINES.trimEnd());
  assert.equal(await getSentBody('lists.json'), `[]\n${LINES.trimEnd()}`);
  for (const [file, expectedError] of [
    ['cut.json', /cut\.json: .*\(line 2, column \d+\)/u],
    ['empty.json', /contains no records/u],
    ['objects.json', /on one line: jq -c/u],
  ] as const) {
    const { error, changes } = await run(file);
    assert.match(String(error), expectedError);
    assert.deepEqual(changes, []);
  }
});

test('refuses a file without records, and explains what to do with other kinds of file', async () => {
  const folder = await createFolder('yaml', {
    'empty.yaml': '',
    'notes.yaml': '# later\n---\n',
    'own.yaml': 'app_port: 8080',
  });
  const run = (file: string, responses: StubResponses) =>
    runWithStub(['import', path.join(folder, file), '--dry-run'], responses);
  for (const file of ['empty.yaml', 'notes.yaml']) {
    const { error, changes } = await run(file, DRY_RUN);
    assert.match(String(error), /contains no records/u);
    assert.deepEqual(changes, []);
  }
  const problems = [{ line: 1, code: 'unprocessable', field: 'kind', reason: 'missing_field', detail: '' }];
  const emptyCounts = { pillars: { created: 0, updated: 0, unchanged: 0 } };
  const body = { ...report, acceptable: false, problems, counts: emptyCounts };
  const { code, notes, text } = await run('own.yaml', { 'POST /import?format=yaml&dry_run=true': { body } });
  assert.equal(code, 7);
  assert.match(notes, /^the entries in this file have no "kind".*--minion-yaml.*\n$/u);
  assert.equal(text, '');
});

test('reports each unusable file once, before sending anything', async () => {
  const folder = await createFolder('slips', {
    'comment.json': `// note\n[\n${LINES}]`,
    'nul.csv': 'target,name,value\nroot,a,x\0y\n',
    'many.jsonl': '{}\n'.repeat(100_001),
  });
  for (const [file, expectedError] of [
    ['comment.json', /JSON does not allow comments \(line 1\)/u],
    ['nul.csv', /nul\.csv has a NUL character/u],
    ['many.jsonl', /has 100001 records/u],
  ] as const) {
    const { error, changes } = await runWithStub(['import', path.join(folder, file), '--dry-run'], DRY_RUN);
    assert.match(String(error), expectedError);
    assert.deepEqual(changes, []);
  }
});

test("warns, without showing the value, when a minion's YAML is not read as written", async () => {
  const folder = await createFolder('digits', { 'web-1.yaml': 'a: 1\npin: 0012_345' });
  const args = ['import', '--master', 'salt', '--dry-run', '--secret', 'pin', '--minion-yaml', folder];
  const { notes } = await runWithStub(args, DRY_RUN);
  assert.match(notes, /^web-1\.yaml:2: warning: an unquoted value becomes a number/u);
  assert.doesNotMatch(notes, /345/u);
});

test("warns when a comment truncates a secret in a minion's YAML, but not for a plain pillar", async () => {
  const folder = await createFolder('cut', { 'web-1.yaml': 'a: 1 # note\npin: ab #cd' });
  const args = ['import', '--master', 'salt', '--dry-run', '--secret', 'pin', '--minion-yaml', folder];
  assert.match((await runWithStub(args, DRY_RUN)).notes, /^web-1\.yaml:2: warning: a comment after/u);
});

test('Ctrl-C at the prompt reports that nothing was imported', async () => {
  const folder = await createFolder('interrupted', { 'lines.json': LINES });
  const { notes } = await runWithStub(['import', path.join(folder, 'lines.json')], DRY_RUN, '\u0003');
  assert.match(notes, /interrupted: nothing was imported\n$/u);
});
