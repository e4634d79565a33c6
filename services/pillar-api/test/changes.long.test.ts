import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

type Event = { name: string; id: string; data: { clock?: number; changed?: string[]; code?: string } };
type Listener = AsyncDisposable & { events: Event[]; done: Promise<void>; auditId: string | null };

/** Reads server-sent events from a real connection as they arrive. */
async function listen(url: string, token: string, lastEventId?: string): Promise<Listener> {
  const stop = new AbortController();
  const headers = { authorization: `Bearer ${token}` };
  const response = await fetch(new URL('/changes', url), {
    headers: lastEventId === undefined ? headers : { ...headers, 'last-event-id': lastEventId },
    signal: stop.signal,
  });
  assert.equal(response.status, 200);
  assert.match(response.headers.get('content-type') ?? '', /^text\/event-stream/u);
  const events: Event[] = [];
  const read = async () => {
    let text = '';
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk).toString();
      const parts = text.split('\n\n');
      text = parts.pop() ?? '';
      events.push(...parts.filter((part) => !part.startsWith(':')).map(parse));
    }
  };
  const done = read().catch(() => {});
  return {
    events,
    done,
    auditId: response.headers.get('audit-id'),
    async [Symbol.asyncDispose]() {
      stop.abort();
      await done;
    },
  };
}

function parse(part: string): Event {
  const field = (name: string) => new RegExp(`^${name}: (.*)$`, 'mu').exec(part)?.[1] ?? '';
  return { name: field('event'), id: field('id'), data: JSON.parse(field('data')) as Event['data'] };
}

const listChangedKeys = ({ events }: Listener) => events.flatMap(({ data }) => data.changed ?? []);

describe('the change stream', () => {
  let world: ApiWorld;
  before(async () => {
    world = await startApiWorld({ env: { CHANGES_POLL_MS: '20' } });
    await sendPlain(world.admin, 'POST', '/collections', { id: 'web', name: 'Web' });
    await sendPlain(world.admin, 'POST', '/collections', { id: 'db', name: 'Db' });
  });
  after(() => world[Symbol.asyncDispose]());

  const write = (name: string, target: object = { tgt_type: 'root' }, overrides: object = {}) =>
    sendPlain(world.admin, 'POST', '/pillars', { ...target, name, value: 'v4lue', ...overrides });
  const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const waitUntil = (condition: () => boolean) => waitFor('the events', condition);

  test('announces a write to every reader in every process, without its value', async () => {
    const second = await world.startApi();
    await using localListener = await listen(world.api.url, world.adminToken);
    await using remoteListener = await listen(second.url, world.adminToken);
    await write('told');
    await write('told_secret', inCollection('web'), { is_secret: true });
    for (const reader of [localListener, remoteListener]) {
      await waitUntil(() => listChangedKeys(reader).some((key) => key.startsWith('scope:collection:web')));
      assert.ok(listChangedKeys(reader).includes('scope:base'));
      assert.deepEqual([reader.events[0]?.name, reader.events[0]?.data], ['ready', {}]);
      assert.ok(!JSON.stringify(reader.events).includes('v4lue'));
      const clocks = reader.events.flatMap(({ data }) => data.clock ?? []);
      assert.deepEqual(
        clocks,
        [...clocks].sort((a, b) => a - b),
      );
    }
  });

  test('a reader that resumes misses nothing, even in another process or after writes in between', async () => {
    const second = await world.startApi();
    let lastEventId = '';
    {
      await using first = await listen(world.api.url, world.adminToken);
      await write('before');
      await waitUntil(() => listChangedKeys(first).includes('scope:base'));
      lastEventId = first.events.at(-1)?.id ?? '';
    }
    await write('meanwhile', inCollection('db'));
    const concurrentWrites = Promise.all(
      Array.from({ length: 20 }, (_, i) => write(`during_${i}`, inCollection('web'))),
    );
    await using resumedListener = await listen(second.url, world.adminToken, lastEventId);
    await concurrentWrites;
    await waitUntil(() =>
      listChangedKeys(resumedListener).some((key) => key.startsWith('scope:collection:web')),
    );
    assert.ok(listChangedKeys(resumedListener).some((key) => key.startsWith('scope:collection:db')));
    const freshListener = await listen(world.api.url, world.adminToken);
    await waitUntil(() => freshListener.events.length > 0);
    const tick = Number(freshListener.events[0]?.id.split('.').at(-1));
    await freshListener[Symbol.asyncDispose]();
    await waitUntil(
      () => Math.max(...resumedListener.events.flatMap(({ data }) => data.clock ?? [])) >= tick,
    );
  });

  test('sends a reset for a different or past incarnation of the estate, and rejects a malformed ID', async () => {
    await using otherListener = await listen(world.api.url, world.adminToken, 'another-life.3');
    await waitUntil(() => otherListener.events.some(({ name }) => name === 'reset'));
    const badIdResponse = await world.admin.send('GET', '/changes', undefined, { 'last-event-id': 'no id' });
    assertProblem(badIdResponse, 400, 'bad_request', 'Last-Event-ID');
  });

  test('scoped roles see only changes within their scope', async () => {
    const body = { sub: 'sam', scoped_roles: [{ role: 'viewer', collections: ['web'] }] };
    const { token } = toPlainBody(await sendPlain(world.admin, 'POST', '/tokens', body)) as { token: string };
    await using sam = await listen(world.api.url, token);
    await write('hidden');
    await write('hidden', inCollection('db'));
    await sendPlain(world.admin, 'POST', '/masters', { id: 'hidden' });
    await write('shown', inCollection('web'));
    await waitUntil(() => listChangedKeys(sam).length > 0);
    assert.ok(
      listChangedKeys(sam).every((key) => key.startsWith('scope:collection:web')),
      String(listChangedKeys(sam)),
    );
  });

  test('a caller may have eight streams, and closing one frees its slot', async () => {
    const { token } = await world.createToken(['viewer'], 'greedy');
    await using stack = new AsyncDisposableStack();
    for (let i = 0; i < 8; i += 1) stack.use(await listen(world.api.url, token));
    const openStream = () =>
      fetch(new URL('/changes', world.api.url), { headers: { authorization: `Bearer ${token}` } });
    const ninth = await openStream();
    assert.equal(ninth.status, 429);
    await stack.disposeAsync();
    await waitFor('it', async () => {
      const retry = await openStream();
      await retry.body?.cancel();
      return retry.status === 200 || undefined;
    });
  });

  test('the audit record is at stage ResponseStarted while the stream is open, and completes when it closes', async () => {
    const reader = await listen(world.api.url, world.adminToken);
    const readStages = async () =>
      (await readAuditRecords(world.bus))
        .filter(({ auditID }) => auditID === reader.auditId)
        .map(({ stage }) => stage);
    await waitFor('it', async () => (await readStages()).includes('ResponseStarted') || undefined);
    assert.ok(!(await readStages()).includes('ResponseComplete'));
    await reader[Symbol.asyncDispose]();
    await waitFor('it', async () => (await readStages()).includes('ResponseComplete') || undefined);
  });

  test('a process that shuts down notifies its readers and ends their streams', async () => {
    const third = await world.startApi();
    await using reader = await listen(third.url, world.adminToken);
    await waitUntil(() => reader.events.length > 0);
    await third.kill('SIGTERM');
    await reader.done;
    assert.deepEqual(reader.events.at(-1)?.data, { code: 'unavailable' });
  });
});
