import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { after, before, describe, test } from 'node:test';
import { type ApiClient, type ApiClientResponse, createApiClient } from '@colonnade/embedded';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import {
  type ApiWorld,
  assertProblem,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { testWriteIds } from './write-ids.ts';

const ROUNDS = getCaseCount(1000);

const skip = await skipWithoutMongo();
const IF_MATCH_ANY = { 'if-match': '*' };
const IF_ABSENT = { 'if-none-match': '*' };

function expectOk(response: ApiClientResponse) {
  assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
  return toPlainBody(response);
}

async function assertOneWins(reason: string, ...rivals: Promise<ApiClientResponse>[]): Promise<void> {
  const outcomes = (await Promise.all(rivals)).map((response) =>
    response.status < 300 ? 'written' : toPlainBody(response).reason,
  );
  assert.deepEqual(outcomes.toSorted(), [reason, 'written']);
}

/** src/pipeline/races.test.ts covers the other variations of this race, in both orders. */
async function raceForTargets(world: ApiWorld, otherUrl: string): Promise<void> {
  const clients = [world.admin, createApiClient(otherUrl, world.adminToken)] as const;
  const create = (client: ApiClient, pillar: object) =>
    sendPlain(client, 'POST', '/pillars', { tgt_type: 'root', ...pillar });
  for (let round = 0; round < 6; round++) {
    const [firstClient, secondClient] = round % 2 === 0 ? clients : [clients[1], clients[0]];
    const db = `db${round}`;
    const port = `port${round}`;
    const target = expectOk(await create(firstClient, { name: db, value: { host: 'db-1' } }));
    await assertOneWins(
      'breaks_references',
      create(firstClient, { name: `app${round}`, outline: { host: { '!ref': `${db}:host` } } }),
      secondClient.send('DELETE', `/pillars/${target.pid}`, undefined, IF_MATCH_ANY),
    );
    const value = expectOk(await create(firstClient, { name: port, value: 80 }));
    await assertOneWins(
      'breaks_schema',
      sendPlain(firstClient, 'PUT', `/schemas/root:${port}`, { schema: { type: 'integer' } }, IF_ABSENT),
      sendPlain(secondClient, 'PUT', `/pillars/${value.pid}`, { value: 'http' }, IF_MATCH_ANY),
    );
  }
}

const ONE_WINS = 'when a new reference or schema races with a write that would break it, exactly one wins';

describe('concurrent requests', () => {
  let world: ApiWorld;
  let ann: ApiClient;
  let bob: ApiClient;
  /** Ann, through another process on the same store. */
  let annElsewhere: ApiClient;
  let otherApiUrl: string;

  before(async () => {
    world = await startApiWorld();
    const second = await world.startApi();
    otherApiUrl = second.url;
    const annToken = (await world.createToken(['editor'], 'ann')).token;
    ann = createApiClient(world.api.url, annToken);
    annElsewhere = createApiClient(second.url, annToken);
    bob = createApiClient(second.url, (await world.createToken(['editor'], 'bob')).token);
  });
  after(() => world[Symbol.asyncDispose]());

  const create = (client: ApiClient, name: string, headers?: Record<string, string>, value: unknown = 1) =>
    sendPlain(client, 'POST', '/pillars', { tgt_type: 'root', name, value }, headers);
  const countByName = async (name: string) =>
    (toPlainBody(await sendPlain(ann, 'POST', '/pillars/list', { name })) as { items: unknown[] }).items
      .length;

  test(`two editors race from the same state ${ROUNDS} times, and each time one wins and the other gets an error`, async () => {
    const created = await create(ann, 'contended');
    const url = `/pillars/${toPlainBody(created).pid}`;
    let etag = requireEtag(created);
    for (let round = 0; round < ROUNDS; round += 1) {
      const put = (client: ApiClient, author: string) =>
        sendPlain(client, 'PUT', url, { value: `${author} ${round}` }, { 'if-match': etag });
      const responses = await Promise.all([put(ann, 'ann'), put(bob, 'bob')]);
      assert.deepEqual(responses.map((a) => a.status).sort(), [200, 412], `round ${round}`);
      const winner = responses.find((response) => response.status === 200);
      assert.ok(winner);
      etag = requireEtag(winner);
      const current = await ann.send('GET', url);
      assert.deepEqual([toPlainBody(current).value, requireEtag(current)], [toPlainBody(winner).value, etag]);
    }
    let versions = 0;
    for (let cursor: unknown = ''; cursor !== null;) {
      const cursorQuery = cursor === '' ? '' : `&cursor=${encodeURIComponent(String(cursor))}`;
      const page = toPlainBody(await ann.send('GET', `${url}/versions?limit=500${cursorQuery}`));
      versions += (page.items as unknown[]).length;
      cursor = page.next_cursor;
    }
    assert.equal(versions, ROUNDS + 1, 'no update was lost, and none came twice');
  });

  test("when two admins delete each other's token, one remains and can still create another", async () => {
    for (let round = 0; round < 10; round += 1) {
      const firstToken = await world.createToken(['admin'], 'one');
      const secondToken = await world.createToken(['admin'], 'two');
      const first = createApiClient(world.api.url, firstToken.token);
      const second = createApiClient(otherApiUrl, secondToken.token);
      const responses = await Promise.all([
        first.send('DELETE', `/tokens/${secondToken.id}`),
        second.send('DELETE', `/tokens/${firstToken.id}`),
      ]);
      const statuses = responses.map(({ status }) => status);
      assert.equal(statuses.filter((status) => status === 204).length, 1, statuses.join());
      const winner = statuses[0] === 204 ? first : second;
      const nextToken = await sendPlain(winner, 'POST', '/tokens', { sub: 'next', roles: ['admin'] });
      assert.equal(nextToken.status, 201);
      for (const id of [toPlainBody(nextToken).id, statuses[0] === 204 ? firstToken.id : secondToken.id])
        assert.equal((await world.admin.send('DELETE', `/tokens/${id}`)).status, 204);
    }
  });

  test('when a deletion races with an update, exactly one succeeds', async () => {
    for (let round = 0; round < 20; round += 1) {
      const created = await create(ann, `doomed-${round}`);
      const url = `/pillars/${toPlainBody(created).pid}`;
      const headers = { 'if-match': requireEtag(created) };
      const [put, deleted] = await Promise.all([
        sendPlain(ann, 'PUT', url, { value: 2 }, headers),
        bob.send('DELETE', url, undefined, headers),
      ]);
      if (deleted.status === 204) assert.ok([404, 412].includes(put.status), String(put.status));
      else assert.deepEqual([put.status, deleted.status], [200, 412]);
    }
  });

  test('twenty concurrent requests for the same pillar create it once', async () => {
    const responses = await Promise.all(
      Array.from({ length: 20 }, (_, i) => create(i % 2 === 0 ? ann : bob, 'unique')),
    );
    assert.equal(responses.filter((a) => a.status === 201).length, 1);
    for (const response of responses.filter((candidate) => candidate.status !== 201))
      assertProblem(response, 409, 'already_exists');
    assert.equal(await countByName('unique'), 1);
  });

  test('the same Idempotency-Key gets the same response, even after the pillar is changed and deleted', async () => {
    const headers = { 'idempotency-key': 'key-1' };
    const first = await create(ann, 'idem', headers);
    assert.deepEqual([first.status, first.headers.get('idempotent-replayed')], [201, null]);
    const url = `/pillars/${toPlainBody(first).pid}`;
    const put = await sendPlain(ann, 'PUT', url, { value: 2 }, { 'if-match': requireEtag(first) });
    await ann.call('DELETE', url, undefined, { 'if-match': requireEtag(put) });
    for (const client of [ann, annElsewhere]) {
      const retry = await create(client, 'idem', headers);
      assert.deepEqual([retry.status, retry.headers.get('idempotent-replayed')], [201, 'true']);
      assert.deepEqual(toPlainBody(retry), toPlainBody(first));
      assert.equal(requireEtag(retry), requireEtag(first));
      assert.equal(retry.headers.get('location'), first.headers.get('location'));
    }
    assert.equal(await countByName('idem'), 0);
  });

  test('a key is bound to its body, user and route', async () => {
    const headers = { 'idempotency-key': 'key-2' };
    assert.equal((await create(ann, 'bound', headers)).status, 201);
    assertProblem(await create(ann, 'bound-2', headers), 422, 'idempotency_mismatch', 'Idempotency-Key');
    assert.equal((await create(bob, 'bound-of-bob', headers)).status, 201);
    assert.equal((await sendPlain(ann, 'POST', '/collections', { name: 'c' }, headers)).status, 201);
    const retry = await sendPlain(ann, 'POST', '/collections', { name: 'c' }, headers);
    assert.deepEqual([retry.status, retry.headers.get('idempotent-replayed')], [201, 'true']);
  });

  test('a refused request leaves its key free', async () => {
    const headers = { 'idempotency-key': 'key-3' };
    assertProblem(await create(ann, '_errors', headers), 422, 'unprocessable');
    assertProblem(await create(ann, 'bound', headers), 409, 'already_exists');
    assert.equal((await create(ann, 'free', headers)).status, 201);
  });

  test('ten retries at once through two processes make one pillar', async () => {
    const headers = { 'idempotency-key': 'key-4' };
    const responses = await Promise.all(
      Array.from({ length: 10 }, (_, i) => create(i % 2 === 0 ? ann : annElsewhere, 'retried', headers)),
    );
    const created = responses.filter((candidate) => candidate.status === 201);
    assert.ok(created.length >= 1);
    assert.equal(new Set(created.map((a) => toPlainBody(a).pid)).size, 1);
    for (const response of responses.filter((candidate) => candidate.status !== 201))
      assertProblem(response, 409, 'in_flight');
    assert.equal(await countByName('retried'), 1);
  });

  test('a request in flight keeps its key busy', async () => {
    const headers = { 'idempotency-key': 'key-5' };
    await world.kms.kill('SIGSTOP');
    // The request that arrives first waits for crypto-kms.
    const requests = [create(ann, 'slow', headers), create(ann, 'slow', headers)];
    try {
      assertProblem(await Promise.race(requests), 409, 'in_flight');
    } finally {
      await world.kms.kill('SIGCONT');
    }
    assert.deepEqual((await Promise.all(requests)).map(({ status }) => status).sort(), [201, 409]);
  });

  test('the stored response for a key contains no value', async () => {
    const canary = 'canary-of-idempotency';
    const body = { tgt_type: 'root', name: 'kept', value: canary };
    assert.equal(
      (await sendPlain(ann, 'POST', '/pillars', body, { 'idempotency-key': 'key-6' })).status,
      201,
    );
    const db = new DatabaseSync(world.storePath, { readOnly: true });
    const rows = db.prepare('SELECT * FROM idempotency').all();
    db.close();
    assert.ok(rows.length > 0);
    assert.ok(!JSON.stringify(rows).includes(canary));
  });

  test(`${ONE_WINS} on SQLite`, () => raceForTargets(world, otherApiUrl));

  test('a write with an ID happens once on SQLite', (t) => testWriteIds(t, world, otherApiUrl));
});

test(`${ONE_WINS}, and a write with an ID happens once, on MongoDB`, { skip }, async (t) => {
  await using mongo = await startTestMongo();
  await using world = await startApiWorld({
    env: { STORE_PATH: '', ...buildStoreEnv(mongo, mongo.freshDatabase()) },
  });
  const { url } = await world.startApi();
  await raceForTargets(world, url);
  await testWriteIds(t, world, url);
});
