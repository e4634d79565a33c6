// A secret gains readers only through someone who may reveal it, even if the pillar itself doesn't move.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiUser,
  assertRefused,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { tempDir } from '@colonnade/test-support/temp';
import { inProcess } from './in-process.ts';

const REFUSAL = /needs the permission secret:reveal.*new readers/u;

const resources = new AsyncDisposableStack();
let teams: TeamsWorld;
let admin: ApiUser;
/** Edits the whole estate, and reveals nothing. */
let editor: ApiUser;
let web: ApiUser;

before(async () => {
  const issuer = resources.use(await startOidcIssuer('colonnade'));
  const OIDC_ROLES_FILE = join(resources.use(await tempDir('readers')).path, 'roles.json');
  const roles = [{ group: 'guests', role: 'secret-reader', collections: ['lobby'] }];
  await writeFile(OIDC_ROLES_FILE, JSON.stringify(roles));
  const env = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE };
  teams = resources.use(await startTeamsWorld({ start: inProcess, env }));
  ({ admin } = teams);
  editor = await createToken(admin, 'editor', 'editor');
  web = await teams.createMember('web');
});
after(() => resources.disposeAsync());

const addCollection = (id: string, parent_id: string) =>
  sendOk(admin, 'POST /collections', { id, name: id, parent_id });
const remove = (path: string) => sendOk(admin, `DELETE ${path}`, undefined, IF_MATCH_ANY);
const move = (user: ApiUser, id: string, parent_id: string) =>
  sendAs(user, `PATCH /collections/${id}`, { parent_id }, IF_MATCH_ANY);
const restore = (user: ApiUser, { pid, clock }: JsonRow, conditions: object = IF_ABSENT) =>
  sendAs(user, `POST /pillars/${pid}/restore`, { tick: clock }, conditions);
const addPillar = (collection_id: string, content: object = { value: 'old', is_secret: true }, query = '') =>
  sendOk(admin, `POST /pillars${query}`, { tgt_type: 'collection', collection_id, name: 'key', ...content });

async function addSecretCollection(id: string, parent = 'db', content?: object): Promise<JsonRow> {
  await addCollection(id, parent);
  return await addPillar(id, content);
}

async function createMember(...roles: [role: string, team: string][]): Promise<ApiUser> {
  const team_roles = roles.map(([role, team]) => ({ role, team }));
  return { ...admin, token: (await sendOk(admin, 'POST /tokens', { sub: 'both', team_roles })).token };
}

async function sendRecords(user: ApiUser, path: string, ...records: object[]) {
  const response = await fetch(new URL(path, user.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${user.token}`, 'content-type': 'application/x-ndjson' },
    body: records.map((record) => JSON.stringify(record)).join('\n'),
  });
  return { status: response.status, detail: await response.text() };
}

async function reuseId(id: string, parent: string, content?: object): Promise<JsonRow> {
  const secret = await addSecretCollection(id, 'db', content);
  await remove(`/pillars/${secret.pid}`);
  await remove(`/collections/${id}`);
  await addCollection(id, parent);
  return secret;
}

test('moving a collection to another team needs the right to reveal its secrets', async () => {
  const { pid } = await addSecretCollection('pay');
  const editors: [string, string][] = [
    ['editor', 'web'],
    ['editor', 'db'],
  ];
  for (const user of [editor, await createMember(...editors, ['secret-reader', 'web'])])
    assertRefused(await move(user, 'pay', 'web'), 403, REFUSAL);
  assert.equal((await sendAs(web, `POST /pillars/${pid}/reveal`)).status, 403);
  assert.equal(
    (await move(await createMember(...editors, ['secret-reader', 'db']), 'pay', 'web')).status,
    200,
  );
});

test('a move that gives nobody a secret needs no such right', async () => {
  await addSecretCollection('inner');
  await addCollection('shelf', 'db');
  await addSecretCollection('plain', 'db', { value: 1 });
  await addSecretCollection('linked', 'db', { outline: { a: 1 }, hidden: true });
  await createToken(admin, 'other-names', {
    role: 'secret-reader',
    collections: ['shelf'],
    name_prefixes: ['x'],
  });
  await createToken(admin, 'had-it', { role: 'secret-reader', collections: ['shelf', 'db'] });
  assert.equal((await move(editor, 'inner', 'shelf')).status, 200);
  assert.equal((await move(editor, 'inner', 'monitoring')).status, 200);
  for (const id of ['plain', 'linked']) assert.equal((await move(editor, id, 'web')).status, 200);
});

test('a scoped secret-reader counts as a new reader', async () => {
  await addSecretCollection('scoped');
  await addCollection('vendor', 'db');
  await createToken(admin, 'vendor', { role: 'secret-reader', collections: ['vendor'] });
  assertRefused(await move(editor, 'scoped', 'vendor'), 403, REFUSAL);
});

test('a group of OIDC_ROLES_FILE counts as a new reader, also of a secret that is newer than the proposal', async () => {
  for (const id of ['lobby', 'trunk', 'crate']) await addCollection(id, 'db');
  const propose = (id: string) =>
    sendOk(editor, `PATCH /collections/${id}?propose=true`, { parent_id: 'lobby' }, IF_MATCH_ANY);
  const apply = ({ id }: JsonRow) => sendAs(editor, `POST /proposals/${id}/apply`);
  const proposal = await propose('trunk');
  await addPillar('trunk');
  assertRefused(await move(editor, 'trunk', 'lobby'), 403, REFUSAL);
  assertRefused(await apply(proposal), 403, REFUSAL);
  assert.equal((await apply(await propose('crate'))).status, 200);
});

const SECRET_PLACES: Record<string, (id: string) => Promise<unknown>> = {
  'a collection below it': (id) => addSecretCollection(`${id}-child`, id),
  'a recipe': (id) => addPillar(id, { outline: { '!generate': { type: 'password', per: 'minion' } } }),
  'a deleted pillar': async (id) => remove(`/pillars/${(await addPillar(id)).pid}`),
  'an earlier version': async (id) => {
    const { pid } = await addPillar(id, { outline: { a: { '!secret': 'old' } } });
    await sendOk(admin, `PUT /pillars/${pid}/outline`, { outline: {} }, IF_MATCH_ANY);
  },
  'a deleted collection below it': async (id) => {
    await remove(`/pillars/${(await addSecretCollection(`${id}-child`, id)).pid}`);
    await remove(`/collections/${id}-child`);
  },
  'an open proposal': (id) => addPillar(id, undefined, '?propose=true'),
  'a task for it': async (id) => {
    await sendOk(admin, 'POST /tasks/templates', { id, name: id, schema: true });
    const pillars = [{ name: 'key', value: 'old', is_secret: true }];
    await sendOk(admin, 'POST /tasks', { tpl_id: id, collections: [id], pillars });
  },
};

for (const [i, [title, addSecret]] of Object.entries(SECRET_PLACES).entries())
  test(`a collection takes along a secret in ${title}`, async () => {
    await addCollection(`place${i}`, 'db');
    await addSecret(`place${i}`);
    assertRefused(await move(editor, `place${i}`, 'web'), 403, REFUSAL);
  });

test('the moves of one import are judged together', async () => {
  await addSecretCollection('cargo');
  await addCollection('ferry', 'db');
  const put = (id: string, parent_id: string) => ({ kind: 'collection', id, name: id, parent_id });
  const moves = [put('cargo', 'ferry'), put('ferry', 'web')];
  assertRefused(await sendRecords(editor, '/import', ...moves), 403, REFUSAL);
  assert.equal((await sendRecords(admin, '/import', ...moves)).status, 200);
});

test('a parent that the same import creates counts where it will be', async () => {
  // An import may create only collections that its caller will own.
  for (const id of ['dock', 'quay']) await sendOk(editor, 'POST /collections', { id, name: id });
  await createToken(admin, 'quay', { role: 'secret-reader', collections: ['quay'] });
  await addSecretCollection('freight', 'dock');
  const moveBelow = (id: string, parent_id: string) =>
    sendRecords(
      editor,
      '/import',
      { kind: 'collection', id, name: id, parent_id },
      { kind: 'collection', id: 'freight', name: 'freight', parent_id: id },
    );
  assertRefused(await moveBelow('barge', 'quay'), 403, REFUSAL);
  assert.equal((await moveBelow('barge', 'dock')).status, 200);
});

test("restoring into another team's collection with the same ID needs the right to reveal", async () => {
  const secret = await reuseId('cache', 'web');
  assertRefused(await restore(editor, secret), 403, REFUSAL);
  const request = { pillarenv: 'collection:cache', at: secret.clock };
  const { etag, refusal } = await sendOk(editor, 'POST /scopes/restore', { ...request, dry_run: true });
  assert.match(String(refusal), REFUSAL);
  assertRefused(await sendAs(editor, 'POST /scopes/restore', request, { 'if-match': etag }), 403, REFUSAL);
  assert.equal((await restore(admin, secret)).status, 200);
});

test('a restore that gives nobody a secret needs no such right', async () => {
  assert.equal((await restore(editor, await reuseId('again', 'db'))).status, 200);
  assert.equal((await restore(editor, await reuseId('public', 'web', { value: 1 }))).status, 200);
  const secret = await addSecretCollection('kept');
  await sendOk(admin, `POST /pillars/${secret.pid}/replace`, { value: 'new' }, IF_MATCH_ANY);
  assert.equal((await restore(editor, secret, IF_MATCH_ANY)).status, 200);
});

test("files can neither move a collection's secrets nor bring them back under another team", async () => {
  await sendOk(admin, 'POST /collections', { id: 'repo', name: 'repo' });
  await addCollection('repo-vendor', 'repo');
  await createToken(admin, 'repo-vendor', { role: 'secret-reader', collections: ['repo-vendor'] });
  await addSecretCollection('repo-cache', 'repo', { outline: { a: { '!secret': 'old' } } });
  const owns = [{ kind: 'collection', id: 'repo' }];
  const scope = { kind: 'collection', id: 'repo-cache' };
  const commit = '1'.repeat(40);
  const apply = (seen: unknown, parent: string, pillars: object[], after?: string) =>
    sendRecords(
      editor,
      '/estate-files/apply',
      {
        kind: 'head',
        records: 3 + pillars.length,
        seen,
        repository: 'repo',
        commit: after ? '2'.repeat(40) : commit,
        after,
      },
      { kind: 'collection', id: 'repo', name: 'repo' },
      { kind: 'collection', id: 'repo-vendor', name: 'repo-vendor', parent: 'repo' },
      { ...scope, name: scope.id, parent },
      ...pillars,
    );
  const key = { kind: 'pillar', scope, name: 'key', form: { a: { '!secret': null } }, hidden: false };
  const { clock } = await sendOk(admin, 'POST /repositories', { id: 'repo', owns });
  assertRefused(await apply(clock, 'repo-vendor', [key]), 403, REFUSAL);

  assert.match((await apply(clock, 'repo', [])).detail, /"problems":\[\]/u);
  await remove('/collections/repo-cache');
  const recreated = await addCollection('repo-cache', 'repo-vendor');
  assertRefused(await apply(recreated.clock, 'repo-vendor', [key], commit), 403, REFUSAL);
});
