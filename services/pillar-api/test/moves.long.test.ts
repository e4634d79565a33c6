// An editor's files may move secrets, which someone else then finishes, but they may do nothing else to secrets.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { BULK_MEDIA_TYPES, type ColonnadeError } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { type ApiWorld, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  apply,
  approve,
  assertRefused,
  createToken,
  IF_ABSENT,
  type JsonRow,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';

let world: ApiWorld;
let admin: ApiUser;
let editor: ApiUser;
let reader: ApiUser;
before(async () => {
  world = await startApiWorld({ env: { REQUEST_BUDGET_MS: '30000' } });
  admin = { ...(await world.createToken(['admin'])), url: world.api.url };
  editor = await createToken(admin, 'editor', 'editor');
  reader = await createToken(admin, 'reader', 'secret-reader');
  await sendOk(admin, 'POST /pillars', { tgt_type: 'root', name: 'mail', value: 'hunter2', is_secret: true });
});
after(() => world[Symbol.asyncDispose]());

const KEEP_SECRET = { '!secret': null };
const LINK = { '!secret-ref': 'mail' };
const PASSWORD = { '!generate': { type: 'password' } };
const FORM = { db: { pw: KEEP_SECRET, mail: LINK }, token: KEEP_SECRET, login: PASSWORD };

/** Creates a collection with the pillar `app`, and a repository that owns it. */
async function addApp(id: string) {
  await sendOk(admin, 'POST /collections', { id, name: id });
  const outline = { ...FORM, db: { ...FORM.db, pw: { '!secret': 'pw' } }, token: { '!secret': 'token' } };
  const app = await sendOk(admin, 'POST /pillars', {
    tgt_type: 'collection',
    collection_id: id,
    name: 'app',
    outline,
  });
  const scope = { kind: 'collection', id };
  const { clock: seen } = await sendOk(admin, 'POST /repositories', { id, owns: [scope] });
  async function send(step: string, name: string, form: object, [from, to]: string[]): Promise<JsonRow> {
    const moved = [{ from: `collection ${id} ${from}`, to: `collection ${id} ${to}` }];
    const head = { kind: 'head', records: 2, repository: id, seen, commit: '1'.repeat(40), moved };
    const records = [head, { ...scope, name: id }, { kind: 'pillar', scope, name, form, hidden: false }];
    const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
    const headers = { 'content-type': BULK_MEDIA_TYPES.json };
    return await createApiClient(editor.url, String(editor.token))
      .stream('POST', `/estate-files/${step}`, { body, headers })
      .then(
        (response) => response.json() as Promise<JsonRow>,
        ({ code, message }: ColonnadeError) => ({ code, detail: message }),
      );
  }
  return { app, send };
}

test('a moved pillar is checked like any other, apart from the move', async () => {
  const { app, send } = await addApp('checked');
  const frequentRotation = { '!generate': { type: 'password', every: '1m' } };
  const cases: [object, RegExp][] = [
    [{ ...FORM, motd: LINK }, /secret:reveal for mail .* at motd/u],
    [{ ...FORM, login: frequentRotation }, /more often than once an hour/u],
    [{ ...FORM, motd: Object(app.outline).token }, /to move a secret field to motd/u],
  ];
  for (const [form, pattern] of cases) {
    const refused = await send('apply', 'app2', form, ['app', 'app2']);
    assert.equal(refused.code, 'forbidden', JSON.stringify(refused));
    assert.match(String(refused.detail), pattern);
    const { outcome } = await send('plan', 'app2', form, ['app', 'app2']);
    assert.match(JSON.stringify(Object(outcome).needs), pattern);
  }
});

test("plans list a move's source outside its row", async () => {
  const { send } = await addApp('listed');
  const location = { scope: 'collection listed', path: 'app2 (moved from collection listed app)' };
  const moved_from = { scope: 'collection listed', name: 'app' };
  const filesPlan = await send('plan', 'app2', FORM, ['app', 'app2']);
  const { id, changes } = await send('apply', 'app2', FORM, ['app', 'app2']);
  const row = { op: 'update', kind: 'pillar', ...location };
  assert.deepEqual(changes, [{ ...row, moved_from }]);
  for (const plan of [filesPlan, await sendOk(editor, `GET /proposals/${id}/effects`)]) {
    assert.deepEqual(structuredClone(plan.changes), [{ ...row, secret: true }]);
    assert.deepEqual(structuredClone(plan.moves), [{ ...location, moved_from }]);
  }
});

test('a moved field takes its own references along, but no new ones', async () => {
  const { app, send } = await addApp('fields');
  const { db, ...others } = FORM;
  const run = (database: object) => send('apply', 'app', { ...others, database }, ['app:db', 'app:database']);
  assert.match(
    String((await run({ ...db, motd: LINK })).detail),
    /secret:reveal for mail .* at database:motd/u,
  );
  const proposal = await run(db);
  assert.equal((await sendOk(reader, `POST /proposals/${proposal.id}/apply`)).state, 'applied');
  assert.equal((await sendOk(reader, `POST /pillars/${app.pid}/reveal?field=database:pw`)).value, 'pw');
});

test("a secret-reader finishes a move with its author's rights, once it is approved", async () => {
  const { app, send } = await addApp('handed');
  const lead = await createToken(admin, 'lead', 'viewer');
  await sendOk(admin, 'PUT /protections/handed', { collection: 'handed', approvers: ['lead'] }, IF_ABSENT);
  const { id } = await send('apply', 'app2', { ...FORM, port: 1 }, ['app', 'app2']);
  assertRefused(await apply(reader, id), 409, /needs 1 approval/u);
  assert.equal((await approve(lead, id)).status, 200);
  for (const user of [editor, lead]) assertRefused(await apply(user, id), 403, /secret:reveal/u);
  const scoped = await createToken(admin, 'scoped', { role: 'secret-reader', collections: ['handed'] });
  assertRefused(await apply(scoped, id), 404, /no such proposal/u);
  assert.equal(Object((await sendOk(reader, `GET /proposals/${id}/effects`)).may).apply, true);
  await sendOk(reader, `POST /proposals/${id}/apply`);
  const { name, value } = await sendOk(reader, `POST /pillars/${app.pid}/reveal?field=token`);
  assert.deepEqual([name, value], ['app2', 'token']);

  const plain = await sendOk(editor, 'POST /pillars?propose=true', {
    tgt_type: 'root',
    name: 'motd',
    value: 1,
  });
  assertRefused(await apply(reader, plain.id), 403, /only its author or an approver/u);
});
