// A new host never gets the values of a deleted predecessor, and keeps its proposal even if it boots early.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  BULK_MEDIA_TYPES,
  estateGenerateMinionValues,
  estateRegisterMinion,
  kmsChangeSecretFields,
  startCall,
} from '@colonnade/contracts';
import { type ApiWorld, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  apply,
  approve,
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';

let world: ApiWorld;
let admin: ApiUser;
let lead: ApiUser;
let masterToken: string;
before(async () => {
  world = await startApiWorld({ env: { REQUEST_BUDGET_MS: '30000' } });
  const createUser = async (role: string, sub: string) => ({
    ...(await world.createToken([role], sub)),
    url: world.api.url,
  });
  admin = await createUser('admin', 'ann');
  lead = await createUser('viewer', 'lead');
  masterToken = Object((await sendOk(admin, 'POST /masters', { id: 'edge' })).token).token;
});
after(() => world[Symbol.asyncDispose]());

const PASSWORD = { '!generate': { type: 'password' } };
const RENEWED = /^login:pw gets a new value, because its minion was deleted/u;

const toMinionUrl = (id: string) => `/masters/edge/minions/${id}`;
const addHost = (id: string, collections: string[] = []) =>
  sendOk(admin, `PUT ${toMinionUrl(id)}`, { collections }, IF_ABSENT);
const remove = (path: string) => sendOk(admin, `DELETE ${path}`, undefined, IF_MATCH_ANY);
const reveal = async ({ pid }: JsonRow) => Object((await sendOk(admin, `POST /pillars/${pid}/reveal`)).value);
const restore = ({ pid, clock }: JsonRow, headers: object, query = '') =>
  sendOk(admin, `POST /pillars/${pid}/restore${query}`, { tick: clock }, headers);

async function addLogin(id: string, name = 'login') {
  await addHost(id);
  const outline = { pw: PASSWORD, key: { '!secret': 'from the vendor' } };
  const target = { tgt_type: 'minion', master: 'edge', minion_id: id };
  const pillar = await sendOk(admin, 'POST /pillars', { ...target, name, outline });
  return { pillar, stolen: await reveal(pillar) };
}

async function rebuild(id: string): Promise<void> {
  await remove(toMinionUrl(id));
  await addHost(id);
}

async function assertRenewed(pillar: JsonRow, stolen: JsonRow): Promise<void> {
  const { pw, key } = await reveal(pillar);
  assert.deepEqual([typeof pw, key], ['string', stolen.key]);
  assert.notEqual(pw, stolen.pw);
}

describe('a generated value does not come back after its minion was deleted', () => {
  test('through a restore of its pillar, which still works until then', async () => {
    const { pillar, stolen } = await addLogin('one');
    await remove(`/pillars/${pillar.pid}`);
    assert.equal((await restore(pillar, IF_ABSENT)).warnings, undefined);
    assert.deepEqual(await reveal(pillar), stolen);

    await remove(`/pillars/${pillar.pid}`);
    await rebuild('one');
    const renewed = await restore(pillar, IF_ABSENT);
    assert.match(String(renewed.warnings), RENEWED);
    await assertRenewed(pillar, stolen);
    const second = await reveal(pillar);
    assert.match(String((await restore(pillar, IF_MATCH_ANY)).warnings), RENEWED);
    await assertRenewed(pillar, stolen);
    await restore(renewed, IF_MATCH_ANY);
    assert.deepEqual(await reveal(pillar), second);
  });

  test('through a restore of its scope', async () => {
    const { pillar, stolen } = await addLogin('two');
    await remove(`/pillars/${pillar.pid}`);
    await rebuild('two');
    const body = { pillarenv: pillar.pillarenv, at: pillar.clock };
    const preview = await sendOk(admin, 'POST /scopes/restore', { ...body, dry_run: true });
    assert.match(String(preview.warnings), RENEWED);
    assert.equal(preview.refusal, undefined);
    const restored = await sendOk(admin, 'POST /scopes/restore', body, { 'if-match': preview.etag });
    assert.deepEqual(restored.warnings, preview.warnings);
    await assertRenewed(pillar, stolen);
  });

  test('and a restore that is refused or only previewed generates nothing', async () => {
    const { pillar } = await addLogin('refused', 'schedule');
    await remove(`/pillars/${pillar.pid}`);
    await rebuild('refused');
    const editor = { ...(await world.createToken(['editor'])), url: world.api.url };
    const observer = await world.bus.connectObserver();
    const requests = observer.subscribe(kmsChangeSecretFields.subject);
    await observer.flush();
    const body = { pillarenv: pillar.pillarenv, at: pillar.clock };
    const preview = await sendOk(admin, 'POST /scopes/restore', { ...body, dry_run: true });
    for (const response of [
      await sendAs(editor, 'POST /scopes/restore', body, { 'if-match': preview.etag }),
      await sendAs(editor, `POST /pillars/${pillar.pid}/restore`, { tick: pillar.clock }, IF_ABSENT),
    ])
      assertRefused(response, 403, /pillar:salt-control/u);
    await observer.flush();
    assert.equal(requests.getReceived(), 0);
  });

  test('through a proposal from before the deletion', async () => {
    const { pillar, stolen } = await addLogin('three');
    await remove(`/pillars/${pillar.pid}`);
    const earlyProposal = await restore(pillar, IF_ABSENT, '?propose=true');
    await rebuild('three');
    assertRefused(
      await apply(admin, earlyProposal.id),
      412,
      /login:pw was generated before .*three was deleted/u,
    );
    const lateProposal = await restore(pillar, IF_ABSENT, '?propose=true');
    await sendOk(admin, `POST /proposals/${lateProposal.id}/apply`);
    await assertRenewed(pillar, stolen);
  });

  test('through a rename, although the renamed minion keeps its own history', async () => {
    const old = await addLogin('four');
    const spare = await addLogin('spare');
    await remove(`/pillars/${old.pillar.pid}`);
    await remove(toMinionUrl('four'));
    await sendOk(admin, `POST ${toMinionUrl('spare')}/move`, { id: 'four' }, IF_MATCH_ANY);
    await sendOk(admin, `POST /pillars/${spare.pillar.pid}/rotate`, { field: 'pw' });
    assert.equal((await restore(spare.pillar, IF_MATCH_ANY)).warnings, undefined);
    assert.deepEqual(await reveal(spare.pillar), spare.stolen);
    await remove(`/pillars/${spare.pillar.pid}`);
    await restore(old.pillar, IF_ABSENT);
    await assertRenewed(old.pillar, old.stolen);
  });

  test("through an import of an earlier export, nor from a collection's recipe", async () => {
    const { pillar, stolen } = await addLogin('five');
    await sendOk(admin, 'POST /collections', { id: 'keys', name: 'keys' });
    await sendOk(admin, `PUT ${toMinionUrl('five')}`, { collections: ['keys'] }, IF_MATCH_ANY);
    const outline = { '!generate': { type: 'password', per: 'minion' } };
    const target = { tgt_type: 'collection', collection_id: 'keys' };
    const recipe = await sendOk(admin, 'POST /pillars', { ...target, name: 'host_key', outline });
    const name = `generated/${Object(recipe.outline)['!generate'].state.id}`;
    const merger = await world.bus.connectAs('pillar-merger');
    const findMinionPillar = async (pillarName: string) => {
      const request = { token: masterToken, master: 'edge', minion_id: 'five', names: [name] };
      await merger.request(estateGenerateMinionValues, request, startCall(30_000));
      const { items } = await sendOk(admin, 'POST /pillars/list', { master: 'edge', minion_id: 'five' });
      return (
        (items as JsonRow[]).find((item) => item.name === pillarName) ?? assert.fail(JSON.stringify(items))
      );
    };
    const stolenKey = String(await reveal(await findMinionPillar(name)));
    const exported = await (await world.admin.stream('GET', '/export?format=json', {})).text();
    const records = exported.split('\n').filter((line) => /"pillar".*"five"/u.test(line));
    assert.equal(records.length, 2);

    await remove(`/pillars/${pillar.pid}`);
    await remove(toMinionUrl('five'));
    await addHost('five', ['keys']);
    const newKey = String(await reveal(await findMinionPillar(name)));
    assert.notEqual(newKey, stolenKey);
    const body = new Blob([records.join('\n')]).stream();
    const headers = { 'content-type': BULK_MEDIA_TYPES.json };
    const response = await world.admin.stream('POST', '/import?replace_secrets=true', { body, headers });
    const { warnings } = (await response.json()) as { warnings: JsonRow[] };
    assert.equal(warnings.filter(({ detail }) => /its minion was deleted/u.test(`${detail}`)).length, 2);
    assert.ok(warnings.some(({ detail }) => `${detail}`.startsWith(`${name} is not imported`)));
    await assertRenewed(await findMinionPillar('login'), stolen);
    assert.equal(String(await reveal(await findMinionPillar(name))), newKey);
  });
});

describe('a host that boots before its proposal is applied', () => {
  before(async () => {
    await sendOk(admin, 'POST /collections', { id: 'shop', name: 'shop' });
    await sendOk(admin, 'POST /pillars', {
      tgt_type: 'collection',
      collection_id: 'shop',
      name: 'port',
      value: 1,
    });
    await sendOk(admin, 'PUT /protections/shop', { collection: 'shop', approvers: ['lead'] }, IF_ABSENT);
  });

  async function approveAndBoot(minion_id: string): Promise<unknown> {
    const { id } = await sendOk(
      admin,
      `PUT ${toMinionUrl(minion_id)}?propose=true`,
      { collections: ['shop'] },
      IF_ABSENT,
    );
    assert.equal((await approve(lead, id)).status, 200);
    const request = { token: masterToken, master: 'edge', minion_id };
    await (await world.bus.connectAs('pillar-merger')).request(
      estateRegisterMinion,
      request,
      startCall(30_000),
    );
    return id;
  }

  test('keeps the proposal and its approval', async () => {
    const id = await approveAndBoot('shop-1');
    assert.equal((await sendOk(lead, `GET /proposals/${id}`)).outdated, undefined);
    assert.equal((await sendOk(lead, `POST /proposals/${id}/apply`)).state, 'applied');
    assert.deepEqual((await sendAs(admin, `GET ${toMinionUrl('shop-1')}`)).collections, ['shop']);
  });

  test('outdates it if someone has given the host a pillar or a collection', async () => {
    const first = await approveAndBoot('shop-2');
    const second = await approveAndBoot('shop-3');
    const target = { tgt_type: 'minion', master: 'edge', minion_id: 'shop-2' };
    await sendOk(admin, 'POST /pillars', { ...target, name: 'sudoers', value: 'ALL' });
    await sendOk(admin, 'POST /collections', { id: 'tools', name: 'tools' });
    await sendOk(admin, `PUT ${toMinionUrl('shop-3')}`, { collections: ['tools'] }, IF_MATCH_ANY);
    for (const id of [first, second]) assertRefused(await apply(lead, id), 412, /the minion .* was created/u);
  });
});
