// Changes that are valid, but probably mistakes, are accepted with a warning wherever they are made or reviewed.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, describe, test } from 'node:test';
import { startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { tempDir } from '@colonnade/test-support/temp';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const SIGN_IN_FILE = path.join(resources.use(await tempDir('warnings')).path, 'sign-in.json');
const roles = [{ role: 'secret-reader', collections: ['lab-old'] }];
const ci = [{ name: 'deploy', issuer: 'https://ci.example', claims: { sub: 'deploy' }, roles }];
await writeFile(SIGN_IN_FILE, JSON.stringify({ url: 'https://colonnade.example', ci }));
const world = resources.use(await startApiWorld({ env: { SIGN_IN_FILE, REQUEST_BUDGET_MS: '30000' } }));
const admin: ApiUser = { url: world.api.url, token: world.adminToken };
const editor = await createToken(admin, 'editor', 'editor');

await sendOk(admin, 'POST /masters', { id: 'east' });
for (const id of ['linux', 'db', 'lab', 'ruled']) await sendOk(admin, 'POST /collections', { id, name: id });
for (const id of ['db-1', 'db-2']) {
  await sendOk(admin, `PUT /masters/east/minions/${id}`, { collections: ['linux', 'db'] }, IF_ABSENT);
  const facts = { os: { version: '12' }, properties: { grains: { cpus: 2, rack: '4' } } };
  await sendOk(admin, 'POST /inventories', { master: 'east', minion_id: id, ...facts });
}

const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
const DB_1 = { tgt_type: 'minion', master: 'east', minion_id: 'db-1' };
const SSHD = { port: 22, root: false };

function listDetails(warnings: unknown = []): string[] {
  return (warnings as (string | JsonRow)[]).map((warning) =>
    typeof warning === 'string' ? warning : String(warning.detail),
  );
}

async function upload(
  { url, token }: ApiUser,
  route: string,
  records?: readonly object[],
): Promise<JsonRow[]> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/x-ndjson' };
  const body = records?.map((record) => JSON.stringify(record)).join('\n');
  const response = await fetch(new URL(route, url), { headers, ...(body && { method: 'POST', body }) });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

async function fetchImportWarnings(...records: object[]): Promise<string[]> {
  const [report] = await upload(editor, '/import?format=json&dry_run=true', records);
  assert.equal(report?.acceptable, true, JSON.stringify(report));
  return listDetails(report?.warnings);
}

async function fetchPlanWarnings(
  user: ApiUser,
  edit: (records: JsonRow[]) => JsonRow[],
  overrides = {},
): Promise<string[]> {
  const [pulled, ...stored] = await upload(user, '/estate-files');
  const records = edit(stored);
  const head = { kind: 'head', records: records.length, seen: pulled?.seen, ...overrides };
  const [plan] = await upload(user, '/estate-files/plan', [head, ...records]);
  assert.deepEqual(plan?.problems, []);
  return listDetails((plan?.outcome as JsonRow | undefined)?.warnings);
}

async function fetchProposalWarnings(request: string, body: object, headers = {}): Promise<string[]> {
  const { id } = await sendOk(editor, `${request}?propose=true`, body, headers);
  return listDetails(((await sendOk(editor, `GET /proposals/${id}/effects`)).outcome as JsonRow).warnings);
}

async function write(request: string, body: object, { prefer = 'outcome', user = editor } = {}) {
  const response = await sendOk(user, request, body, {
    prefer,
    ...(request.startsWith('PUT') && IF_MATCH_ANY),
  });
  const outcome = response.outcome as JsonRow;
  return { pid: response.pid, affected: outcome.affected, warnings: listDetails(outcome.warnings) };
}

const create = (target: object, name: string, value: unknown) =>
  write('POST /pillars', { ...target, name, value });

describe('a mapping that hides another', () => {
  const formatHidesWarning = (name: string, verb: string, above = 'in collection db') =>
    `${name} is not deep-merged, so the mapping ${above} ${verb} ${name}:root from collection linux. To merge them, add "${name}: deep" to colonnade_merge`;

  test('gets the same warning in an import, a plan, a proposal and a write', async () => {
    assert.deepEqual((await create(inCollection('linux'), 'sshd', SSHD)).warnings, []);
    const pillar = { ...inCollection('db'), name: 'sshd', value: { port: 2222 } };
    const scope = { kind: 'collection', id: 'db' };
    const fileRecord = { kind: 'pillar', scope, name: 'sshd', form: pillar.value, hidden: false };
    const expected = [formatHidesWarning('sshd', 'hides')];
    assert.deepEqual(await fetchImportWarnings({ kind: 'pillar', ...pillar }), expected);
    assert.deepEqual(await fetchPlanWarnings(editor, (records) => [...records, fileRecord]), expected);
    assert.deepEqual(await fetchProposalWarnings('POST /pillars', pillar), expected);
    const { pid, warnings } = await write('POST /pillars', pillar);
    assert.deepEqual(warnings, expected);
    assert.deepEqual((await write(`PUT /pillars/${pid}`, { value: { port: 23 } })).warnings, []);
  });

  test('names the keys that !remove drops, even without a count of the minions', async () => {
    await create(inCollection('linux'), 'agent', SSHD);
    const pillar = { ...inCollection('db'), name: 'agent', outline: { port: { '!remove': null } } };
    const { affected, warnings } = await write('POST /pillars', pillar, { prefer: 'outcome; affected=omit' });
    assert.equal(affected, undefined);
    assert.deepEqual(warnings, [formatHidesWarning('agent', 'also drops', 'with !remove in collection db')]);
  });

  test("is found when a shared key is new, and a minion's own mapping is not", async () => {
    await create(DB_1, 'nginx', { port: 81 });
    const { pid, warnings } = await create(inCollection('linux'), 'nginx', SSHD);
    assert.deepEqual(warnings, [formatHidesWarning('nginx', 'hides', 'in minion db-1')]);
    assert.deepEqual((await write(`PUT /pillars/${pid}`, { value: { ...SSHD, port: 80 } })).warnings, []);
  });

  test('is not reported if it is merged, intended, complete or empty, nor to a scoped role', async () => {
    await create({ tgt_type: 'root' }, 'colonnade_merge', { merged: 'deep', intended: 'whole' });
    const overrides = {
      merged: { port: 1 },
      intended: { port: 1 },
      complete: { root: 1, port: 1 },
      empty: {},
    };
    for (const [name, value] of Object.entries(overrides)) {
      await create(inCollection('linux'), name, SSHD);
      assert.deepEqual((await create(inCollection('db'), name, value)).warnings, [], name);
    }
    await create(inCollection('linux'), 'private', SSHD);
    const user = await createToken(admin, 'dba', { role: 'editor', collections: ['db'] });
    const pillar = { ...inCollection('db'), name: 'private', value: { port: 1 } };
    assert.deepEqual((await write('POST /pillars', pillar, { user })).warnings, []);
  });
});

describe('a doubtful rule', () => {
  /** Leaves out the reminder that only a preview gives, for every rule on grains. */
  const preview = async (rule: object) =>
    listDetails((await sendOk(editor, 'POST /collections/ruled/rule/preview', { rule })).warnings)
      .filter((detail) => !detail.startsWith('a host could join'))
      .join('\n');

  test('compares text with a number', async () => {
    const cpus = 'properties.grains.cpus';
    const rack = 'properties.grains.rack';
    assert.match(await preview({ field: 'os.version', op: 'ne', value: 12 }), /os.version, which is text/u);
    assert.match(
      await preview({ field: rack, op: 'in', values: [4, 5] }),
      /rack, which is text.*in quotes$/u,
    );
    assert.match(await preview({ field: cpus, op: 'eq', value: '2' }), /cpus, which is a number, with text/u);
    const validRules = [
      { field: 'os.version', op: 'ge', value: 12 },
      { field: 'os.version', op: 'in', values: [12, '12'] },
      { field: cpus, op: 'eq', value: 8 },
      { field: 'minion_id', op: 'glob', pattern: 'none' },
    ];
    assert.equal(await preview({ all: validRules }), '');
  });

  test('has a subnet for a pattern, which its reviewer is told too', async () => {
    const rule = { field: 'minion_id', op: 'glob', pattern: '10.1.0.0/22' };
    const warnings = await fetchProposalWarnings('PUT /collections/ruled/rule', rule, IF_MATCH_ANY);
    assert.match(String(warnings), /^in the rule of ruled, the pattern for minion_id looks like a subnet/u);
    assert.deepEqual(warnings, [await preview(rule)]);
    assert.equal(
      (await fetchImportWarnings({ kind: 'collection', id: 'ruled', name: 'ruled', rule })).length,
      1,
    );
  });

  test('gets the same warning at every entry point, but only while its condition is new', async () => {
    const rule = { field: 'properties.grains.rack', op: 'eq', value: 4 };
    const warning = await preview(rule);
    assert.match(warning, /^the rule of ruled compares properties.grains.rack, which is text/u);
    const collection = { kind: 'collection', id: 'ruled', name: 'ruled', rule };
    const inventory = { kind: 'inventory', master: 'east', minion_id: 'new' };
    const facts = { properties: { grains: { rack: 4 } } };
    assert.deepEqual(await fetchImportWarnings(collection), [warning]);
    assert.deepEqual(await fetchImportWarnings(collection, { ...inventory, facts }), []);
    const edit = (records: JsonRow[]) =>
      records.map((record) => (record.id === 'ruled' ? collection : record));
    assert.deepEqual(await fetchPlanWarnings(editor, edit), [warning]);
    assert.deepEqual(await fetchProposalWarnings('PUT /collections/ruled/rule', rule, IF_MATCH_ANY), [
      warning,
    ]);
    assert.deepEqual((await sendOk(editor, 'PUT /collections/ruled/rule', rule, IF_MATCH_ANY)).warnings, [
      warning,
    ]);
    const longer = { all: [rule, { field: 'os.version', op: 'exists' }] };
    assert.equal(
      (await sendOk(editor, 'PUT /collections/ruled/rule', longer, IF_MATCH_ANY)).warnings,
      undefined,
    );
  });
});

test("a collection's rename names the scopes that it changes, but only to those who may list tokens", async () => {
  const rename = (user: ApiUser, from: string, to: string) =>
    fetchPlanWarnings(
      user,
      (records) => JSON.parse(JSON.stringify(records).replaceAll(`"${from}"`, `"${to}"`)),
      {
        moved: [{ from: `collection ${from}`, to: `collection ${to}` }],
      },
    );
  const { id } = await createToken(admin, 'lab-reader', { role: 'secret-reader', collections: ['lab'] });
  const [lost, gained, ...rest] = await rename(admin, 'lab', 'lab-old');
  assert.match(
    String(lost),
    new RegExp(`token ${id} \\(lab-reader\\) names the collection lab, so it loses`, 'u'),
  );
  assert.match(String(gained), /CI rule deploy names the collection lab-old, so it gains/u);
  assert.deepEqual(rest, []);
  const unnamed = await rename(editor, 'lab', 'lab-old');
  assert.equal(unnamed.length, 2);
  assert.doesNotMatch(unnamed.join(), new RegExp(`${id}|lab-reader|deploy`, 'u'));
  // The hidden mappings and the doubtful rule of the tests above only move.
  assert.deepEqual(await rename(admin, 'linux', 'unix'), []);
  assert.deepEqual(await rename(admin, 'ruled', 'chosen'), []);
});

test('a plan names a moved entry whose destination is mistyped', async () => {
  const secret = { '!secret': 'from the vendor' };
  await sendOk(admin, 'POST /pillars', { ...inCollection('db'), name: 'old_key', outline: secret });
  const [pulled, ...stored] = await upload(admin, '/estate-files');
  const records = stored.map((record) =>
    record.name === 'old_key' ? { ...record, name: 'vendor' } : record,
  );
  const planMove = async (name: string) => {
    const moved = [{ from: 'collection db old_key', to: `collection db ${name}` }];
    const head = { kind: 'head', records: records.length, seen: pulled?.seen, moved };
    return JSON.stringify(await upload(admin, '/estate-files/plan', [head, ...records]));
  };
  assert.match(await planMove('vendr'), /to collection db vendr does nothing, because the files/u);
  assert.doesNotMatch(await planMove('vendor'), /does nothing/u);
});
