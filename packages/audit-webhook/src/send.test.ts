import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { createEventListSender } from './send.ts';

/** Decides the status of a request from its events and its number, which starts at 1. */
type Receiver = (ids: readonly string[], request: number) => number;

const MAX_FAILURES = 50;

function connect(receive: Receiver) {
  const delivered: string[] = [];
  const failures: string[] = [];
  const abortController = new AbortController();
  let requests = 0;
  const sendList = createEventListSender({
    format: 'eventlist',
    async post({ bytes }) {
      const ids: string[] = JSON.parse(Buffer.from(bytes).toString()).items;
      requests += 1;
      const status = receive(ids, requests);
      if (status === 200) delivered.push(...ids);
      return { status, retryAfterMs: undefined };
    },
    throttle: { accept: async () => {} },
    initialBackoffMs: 0,
    onResponse() {},
    onSuccess() {},
    onFailure({ message }, attempt) {
      failures.push(message);
      if (attempt >= MAX_FAILURES) abortController.abort();
    },
  });
  /** @returns the events that were permanently rejected */
  const send = async (...ids: string[]) => {
    const items = ids.map((id) => ({ id, bytes: Buffer.from(JSON.stringify(id)) }));
    return (await sendList(items, abortController.signal)).refused.map(({ item }) => item.id);
  };
  return { send, delivered, failures };
}

describe('a webhook that rejects every request', () => {
  for (const status of [400, 413, 422]) {
    test(`with ${status} is failing, and no event is given up`, async () => {
      const { send, failures } = connect(() => status);
      await assert.rejects(send('a', 'b', 'c'), {
        code: 'unavailable',
        message: /accepts no other request/u,
      });
      assert.equal(failures.length, MAX_FAILURES);
    });
  }

  test('is still failing if it answers the empty list with another error', async () => {
    const { send } = connect((ids) => (ids.length === 0 ? 503 : 400));
    await assert.rejects(send('a'), { code: 'unavailable' });
  });

  test('gets every event, whenever it recovers', async () => {
    for (let last = 1; last <= 20; last += 1) {
      const { send, delivered } = connect((_ids, request) => (request <= last ? 400 : 200));
      assert.deepEqual(await send('a', 'b', 'c', 'd'), [], `after ${last} requests`);
      assert.deepEqual(new Set(delivered), new Set('abcd'));
    }
  });
});

describe('a webhook that accepts only empty lists', () => {
  test('is failing, and gets every event of the list once it recovers', async () => {
    const { send, delivered, failures } = connect((ids) =>
      ids.length > 0 && failures.length < 3 ? 400 : 200,
    );
    assert.deepEqual(await send('a', 'b', 'c', 'd'), []);
    assert.deepEqual(new Set(delivered), new Set('abcd'));
  });

  test('is failing after two events that arrive alone', async () => {
    const { send } = connect((ids) => (ids.length > 0 ? 400 : 200));
    assert.deepEqual([await send('a'), await send('b')], [['a'], ['b']]);
    await assert.rejects(send('c'), { code: 'unavailable' });
  });
});

describe('a webhook that rejects one event', () => {
  test('is not blocked by several in a row', async () => {
    const bad = ['bad-1', 'bad-2', 'bad-3', 'bad-4'];
    const { send, failures } = connect((ids) => (ids.some((id) => bad.includes(id)) ? 400 : 200));
    assert.deepEqual([await send(...bad, 'a'), await send(...bad), failures], [bad, bad, []]);
  });

  test('is not blocked by a first list in which every event is too large', async () => {
    const large = ['large-1', 'large-2', 'large-3', 'large-4'];
    const { send, delivered, failures } = connect((ids) =>
      ids.some((id) => large.includes(id)) ? 413 : 200,
    );
    assert.deepEqual([await send(...large), await send('a')], [large, []]);
    assert.deepEqual([delivered, failures], [['a'], []]);
  });

  test('is not blocked if the last event of the list is bad too', async () => {
    const { send, delivered } = connect((ids) => (ids.some((id) => id.startsWith('bad')) ? 400 : 200));
    const bad = ['bad-1', 'bad-2', 'bad-3'];
    assert.deepEqual(await send(...bad, 'a', 'bad-4'), [...bad, 'bad-4']);
    assert.deepEqual(new Set(delivered), new Set('a'));
  });

  test('is not blocked if it now rejects an event that it accepted earlier', async () => {
    let stale: string[] = [];
    const { send } = connect((ids) => (ids.some((id) => stale.includes(id)) ? 400 : 200));
    await send('a');
    stale = ['a', 'b', 'c', 'd'];
    assert.deepEqual(await send('b', 'c', 'd', 'e'), ['b', 'c', 'd']);
  });

  test('gets the others once and in order, and is not failing', async () => {
    const { send, delivered, failures } = connect((ids) => (ids.includes('bad') ? 400 : 200));
    assert.deepEqual(await send('bad', 'a', 'b'), ['bad']);
    assert.deepEqual(await send('bad'), ['bad']);
    assert.deepEqual([delivered, failures], [['a', 'b'], []]);
  });

  test('is not blocked by it, even if it also rejects an empty list', async () => {
    const { send, delivered } = connect((ids) => (ids.length === 0 || ids.includes('bad') ? 422 : 200));
    assert.deepEqual(await send('bad', 'a', 'b'), ['bad']);
    assert.deepEqual(await send('bad'), ['bad']);
    assert.deepEqual(new Set(delivered), new Set('ab'));
  });
});
