import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { ExplainResponse } from '@colonnade/contracts';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, toPlain } from '@colonnade/value';

const SECRET = 'correct horse battery staple';
const MINION = { master: 'm1', minion_id: 'web' };
const root = { tgt_type: 'root' };
const web = { tgt_type: 'collection', collection_id: 'web' };
const minionTarget = { tgt_type: 'minion', ...MINION };

describe('what a minion would have received at a past clock', () => {
  let stack: TestStack;
  /** The explanation that the API returned at each clock value. */
  const explanationsByClock = new Map<number, ExplainResponse>();

  const send = async (method: string, url: string, body?: unknown, etag?: string) => {
    const headers: Record<string, string> = etag === undefined ? {} : { 'if-match': etag };
    const requestBody = body === undefined ? undefined : fromPlain(body);
    const { value } = await stack.api.call(method, url, requestBody, headers);
    return toPlain(value ?? null) as Record<string, unknown>;
  };
  const explain = (query: Record<string, string> = {}) =>
    send(
      'GET',
      `/explain?${new URLSearchParams({ ...MINION, ...query })}`,
    ) as unknown as Promise<ExplainResponse>;
  const preview = (body: object) =>
    send('POST', '/explain/preview', { ...MINION, ...body }) as unknown as Promise<ExplainResponse>;
  const create = (target: object, name: string, value: unknown, is_secret = false) =>
    send('POST', '/pillars', { ...target, name, value, is_secret });
  const callPillarRoute = async (method: string, pid: unknown, action: string, body?: unknown) => {
    const { etag } = await send('GET', `/pillars/${pid}`);
    return await send(method, `/pillars/${pid}${action}`, body, String(etag));
  };
  const recordExplanation = async () => {
    const explanation = await explain();
    explanationsByClock.set(Number(explanation.clock), explanation);
    return Number(explanation.clock);
  };
  /** Strips the details that differ only because the explanation is of a past state, such as purged values. */
  const comparableKeys = ({ keys }: ExplainResponse) =>
    keys.map(({ purged: _, winner, overrode, ...key }) => ({
      ...key,
      from: [winner, ...overrode].map(({ version: __, ...origin }) => origin),
    }));

  before(async () => {
    stack = await startTestStack({ env: { HISTORY_KEEP_VERSIONS: '2', HISTORY_RUN_MS: '0' } });
    await stack.addMaster('m1');
    const write = createEstateWriter(stack.api);
    await write.collection('eu');
    await write.collection('web', 'eu');
    await write.minion('m1', 'web', ['web']);
  });
  after(() => stack[Symbol.asyncDispose]());

  test('each past clock matches the explanation at the time: created, changed, moved, deleted, restored and secret', async () => {
    const motd = await create(root, 'motd', { text: 'one', level: 1.5 });
    await recordExplanation();
    const level = await create(web, 'level', 1);
    await create(minionTarget, 'level', 2);
    await recordExplanation();
    await callPillarRoute('PUT', motd.pid, '', { value: 'two' });
    await recordExplanation();
    await create(root, 'password', SECRET, true);
    await callPillarRoute('POST', level.pid, '/move', root);
    await recordExplanation();
    await callPillarRoute('POST', level.pid, '/rename', { name: 'depth' });
    await recordExplanation();
    await callPillarRoute('DELETE', motd.pid, '');
    await recordExplanation();
    const restoreBody = { tick: Number(motd.clock) };
    await stack.api.call('POST', `/pillars/${motd.pid}/restore`, fromPlain(restoreBody), {
      'if-none-match': '*',
    });
    await recordExplanation();
    assert.equal(explanationsByClock.size, 7);
    for (const [clock, expected] of explanationsByClock) {
      const explanation = await explain({ at: String(clock) });
      assert.deepEqual(comparableKeys(explanation), comparableKeys(expected), `at ${clock}`);
      assert.deepEqual([Number(explanation.at), explanation.scopes], [clock, expected.scopes]);
      assert.ok(!JSON.stringify(explanation).includes('horse'));
    }
    const { keys } = await explain({ at: String(motd.clock), values: 'omit' });
    assert.deepEqual(
      keys.map(({ name, value, winner }) => [name, value, Number(winner.version)]),
      [['motd', null, Number(motd.clock)]],
    );
    assert.deepEqual((await explain({ at: '1' })).keys, []);
  });

  test('a time resolves to the last clock at or before it, and a future time is refused', async () => {
    const [first = 0, second = 0] = explanationsByClock.keys();
    const { items } = await send('POST', '/pillars/list', { tgt_type: 'minion' });
    const [item] = items as { created_at: string }[];
    const explanation = await explain({ at: item?.created_at ?? '' });
    assert.ok(Number(explanation.at) >= second && Number(explanation.at) > first);
    assert.deepEqual((await explain({ at: '2001-01-01T00:00:00.000Z' })).keys, []);
    const refused = { code: 'unprocessable', field: 'at' };
    await assert.rejects(explain({ at: '99999' }), refused);
    await assert.rejects(explain({ at: '2999-01-01T00:00:00.000Z' }), refused);
    await assert.rejects(explain({ at: 'yesterday' }), refused);
  });

  test('uses the memberships of that time or hypothetical ones, with changes applied on top', async () => {
    const clock = await recordExplanation();
    const before = explanationsByClock.get(clock);
    assert.ok(before);
    await createEstateWriter(stack.api).minion('m1', 'web', ['eu']);
    const { scopes, at, clock: now } = await explain({ at: String(clock) });
    assert.ok(scopes.join().includes('collection:web') && Number(at) === clock && Number(now) > clock);
    const previewed = await preview({ at: clock, collections: ['web'] });
    assert.deepEqual(comparableKeys(previewed), comparableKeys(before));
    const { items } = await send('POST', '/pillars/list', { ...root, name: 'depth' });
    const [depth] = items as { pid: string }[];
    await callPillarRoute('DELETE', depth?.pid, '');
    const changes = [
      { op: 'delete', ...root, name: 'depth' },
      { op: 'set', ...web, name: 'motd', value: 'mine' },
      { op: 'set', ...root, name: 'password', value: 'not needed' },
    ];
    const changed = await preview({ at: clock, collections: ['web'], changes });
    assert.deepEqual(
      changed.keys.map(({ name, value, winner }) => [name, value, winner.change && Number(winner.change)]),
      [
        ['level', 2, undefined],
        ['motd', 'mine', 1],
        ['password', '*******', 2],
      ],
    );
    await assert.rejects(
      preview({ changes: changes.slice(0, 1) }),
      { field: 'changes.0.name' },
      'now it is gone',
    );
  });

  test('a purged value is marked as purged, and a clock past retention is refused with the oldest available one', async () => {
    const sealed = await create(root, 'token', SECRET);
    const plainClock = await recordExplanation();
    await callPillarRoute('POST', sealed.pid, '/seal');
    const tokenKey = (await explain({ at: String(plainClock) })).keys.find(({ name }) => name === 'token');
    assert.deepEqual([tokenKey?.value, tokenKey?.purged, tokenKey?.is_secret], [null, true, false]);

    const often = await create(root, 'often', 1);
    for (const value of [2, 3, 4]) await callPillarRoute('PUT', often.pid, '', { value });
    const newest = await recordExplanation();
    await send('POST', '/history/retention');
    let oldest = 0;
    await assert.rejects(explain({ at: String(Number(often.clock)) }), (error: Error & { code: string }) => {
      oldest = Number(/goes back only to clock (\d+), 20/u.exec(error.message)?.[1]);
      return error.code === 'conflict';
    });
    assert.equal(oldest, newest - 1);
    const retainedKey = (await explain({ at: String(oldest) })).keys.find(({ name }) => name === 'often');
    assert.equal(retainedKey?.value, 3);
    await assert.rejects(explain({ at: String(oldest - 1) }), { code: 'conflict' });
  });
});
