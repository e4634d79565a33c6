import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Explanation } from '@colonnade/contracts';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, toPlain } from '@colonnade/value';

const SECRET = 'correct horse battery staple';
const MINION = { master: 'm1', minion_id: 'web' };

describe('a preview matches the result of saving the same changes', () => {
  let stack: TestStack;

  const send = async (method: string, url: string, body?: unknown) => {
    const { value } = await stack.api.call(method, url, body === undefined ? undefined : fromPlain(body));
    return toPlain(value ?? null) as Record<string, unknown>;
  };
  const preview = (body: object) =>
    send('POST', '/explain/preview', { ...MINION, ...body }) as unknown as Promise<Explanation>;
  const explain = () =>
    send('GET', `/explain?${new URLSearchParams(MINION)}`) as unknown as Promise<Explanation>;
  /** Strips pids, which exist only after saving, and the fields that only a preview has. */
  const comparableKeys = ({ keys }: Explanation) =>
    keys.map(({ winner, overrode, ...key }) => ({
      ...key,
      from: [winner, ...overrode].map(({ tgt_type, tgt_id, pillarenv }) => ({ tgt_type, tgt_id, pillarenv })),
    }));

  before(async () => {
    stack = await startTestStack();
    await stack.addMaster('m1');
    const write = createEstateWriter(stack.api);
    await write.collection('eu');
    await write.collection('web', 'eu');
    await write.minion('m1', 'web', ['eu']);
  });
  after(() => stack[Symbol.asyncDispose]());

  test('set, changed, deleted, secret and moved to another collection', async () => {
    const root = { tgt_type: 'root' };
    const web = { tgt_type: 'collection', collection_id: 'web' };
    const minionTarget = { tgt_type: 'minion', ...MINION };
    const motd = await send('POST', '/pillars', { ...root, name: 'motd', value: 'old' });
    const gone = await send('POST', '/pillars', { ...root, name: 'gone', value: 1 });
    await send('POST', '/pillars', { ...root, name: 'password', value: 'p', is_secret: true });
    await send('POST', '/pillars', { ...web, name: 'level', value: 1.5 });
    const before = comparableKeys(await explain());
    const changes = [
      { op: 'set', ...root, name: 'motd', value: { text: 'new', level: 7 } },
      { op: 'delete', ...root, name: 'gone' },
      { op: 'set', ...web, name: 'password', value: SECRET, is_secret: true },
      { op: 'set', ...minionTarget, name: 'level', value: 2 },
    ];
    const previewed = await preview({ changes, collections: ['web'] });
    assert.ok(!JSON.stringify(previewed).includes('horse'));
    assert.deepEqual(previewed.keys.find(({ name }) => name === 'motd')?.winner.pid, motd.pid);
    assert.deepEqual(comparableKeys(await explain()), before, 'nothing was saved');

    const write = createEstateWriter(stack.api);
    const etag = String((await send('GET', `/pillars/${motd.pid}`)).etag);
    const value = fromPlain({ value: changes[0] && 'value' in changes[0] ? changes[0].value : null });
    await stack.api.call('PUT', `/pillars/${motd.pid}`, value, { 'if-match': etag });
    await stack.api.call('DELETE', `/pillars/${gone.pid}`, undefined, { 'if-match': String(gone.etag) });
    for (const { op: _, ...body } of changes.slice(2)) await send('POST', '/pillars', body);
    await write.minion('m1', 'web', ['web']);
    const actual = await explain();
    assert.deepEqual(comparableKeys(previewed), comparableKeys(actual));
    assert.deepEqual(
      actual.keys.map(({ name, value: shownValue }) => [name, shownValue]),
      [
        ['level', 2],
        ['motd', { text: 'new', level: 7 }],
        ['password', '*******'],
      ],
    );
  });
});
