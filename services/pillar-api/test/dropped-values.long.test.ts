// A value that was dropped after a leak never returns with a restore.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';

const stack = new AsyncDisposableStack();
let admin: ApiUser;
before(async () => {
  const world = stack.use(await startApiWorld({ env: { REQUEST_BUDGET_MS: '30000' } }));
  admin = { ...(await world.createToken(['admin'], 'ann')), url: world.api.url };
});
after(() => stack.disposeAsync());

const PASSWORD = { '!generate': { type: 'password', previous: true } };

const create = (name: string, outline: object) =>
  sendOk(admin, 'POST /pillars', { tgt_type: 'root', name, outline });
const reveal = async ({ pid }: JsonRow) => Object((await sendOk(admin, `POST /pillars/${pid}/reveal`)).value);
const rotate = ({ pid }: JsonRow, field: string, drop_previous: boolean) =>
  sendOk(admin, `POST /pillars/${pid}/rotate`, { field, drop_previous });
const restore = ({ pid, clock }: JsonRow, headers: object = IF_MATCH_ANY) =>
  sendOk(admin, `POST /pillars/${pid}/restore`, { tick: clock }, headers);

test('a scope restore replaces a dropped value, and brings back one that was only rotated', async () => {
  const pillar = await create('db', { leaked: PASSWORD, routine: PASSWORD });
  const first = await reveal(pillar);
  const { clock: at } = await rotate(pillar, 'leaked', false);
  const second = await reveal(pillar);
  await rotate(pillar, 'leaked', true);
  await rotate(pillar, 'routine', false);
  const body = { pillarenv: 'base', at };
  const preview = await sendOk(admin, 'POST /scopes/restore', { ...body, dry_run: true });
  await sendOk(admin, 'POST /scopes/restore', body, { 'if-match': preview.etag });
  const restored = await reveal(pillar);
  for (const { leaked } of [first, second]) assert.ok(!JSON.stringify(restored).includes(leaked.current));
  assert.deepEqual(restored.routine, first.routine);
  assert.deepEqual(preview.warnings, [
    'db:leaked gets a new value, because a rotation dropped the earlier one',
  ]);
});

test('a drop outlasts its recipe and its pillar, but does not affect later values', async () => {
  const pillar = await create('cache', { pw: PASSWORD });
  const leaked = await reveal(pillar);
  const afterDrop = await rotate(pillar, 'pw', true);
  const replacement = await reveal(pillar);
  await sendOk(
    admin,
    `PUT /pillars/${pillar.pid}/outline`,
    { outline: { key: { '!secret': 'x' } } },
    IF_MATCH_ANY,
  );
  await sendOk(admin, `DELETE /pillars/${pillar.pid}`, undefined, IF_MATCH_ANY);
  await restore(pillar, IF_ABSENT);
  assert.notEqual((await reveal(pillar)).pw.current, leaked.pw.current);
  assert.equal((await restore(afterDrop)).warnings, undefined);
  assert.deepEqual(await reveal(pillar), replacement);
});

test("a restored per-minion recipe still replaces the values that the drop hasn't reached", async () => {
  const pillar = await create('agent', { key: { '!generate': { type: 'password', per: 'minion' } } });
  const { outline } = await rotate(pillar, 'key', true);
  assert.deepEqual((await restore(pillar)).outline, outline);
});
