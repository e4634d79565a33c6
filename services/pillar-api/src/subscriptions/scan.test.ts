import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EVENTS_STREAM, SERVICE_EVENTS_STREAM as SOURCE } from '@colonnade/contracts';
import { getDeliveryGroup } from './groups.ts';
import { createRosterReader, type RosterStore } from './roster.ts';
import { createStreamScanner, SCAN_POLL_MS } from './scan.ts';
import { createPageCache, type PageBus } from './stream-pages.ts';

/** A service event stream with these sequence numbers, which notes each read in `log`. */
function createFakeBus(seqs: number[], log: string[]): PageBus {
  const size = { firstSeq: 1, messages: 0, createdMs: 1, maxAgeMs: 0, bytes: 0, maxBytes: 0 };
  return {
    readStreamBounds: async (name) => ({ ...size, lastSeq: name === SOURCE ? (seqs.at(-1) ?? 0) : 0 }),
    async readStream(_, { from, limit }) {
      log.push('read');
      const pageSeqs = seqs.filter((seq) => 'afterSeq' in from && seq > from.afterSeq).slice(0, limit);
      return pageSeqs.map((seq) => ({ seq, subject: 'note', storedAtMs: 1, payload: new Uint8Array() }));
    },
  };
}

test('subscriptions are checked between reading a page and handing it on, and a hole or a new stream wakes all', async () => {
  const seqs = [1];
  const log: string[] = [];
  const scan = createStreamScanner(createFakeBus(seqs, log), async () => void log.push('check'));
  using _listening = scan.listen((_, summary) =>
    log.push(summary ? `${summary.afterSeq}-${summary.untilSeq}` : 'all'),
  );
  const runRound = async (...currentSeqs: number[]) => {
    seqs.splice(0, seqs.length, ...currentSeqs);
    await scan.read();
    return log.splice(0);
  };
  await runRound(1);
  assert.deepEqual(await runRound(1), []);
  assert.deepEqual(await runRound(1, 2, 3), ['read', 'check', '1-3']);
  assert.deepEqual(await runRound(1, 2, 3, 5), ['read', 'check', 'all']);
  assert.deepEqual(await runRound(1), ['check', 'all']);
});

test('a hint limits a round to its stream, but no run of hints keeps the other from being polled', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const bus = createFakeBus([], []);
  const readBounds = t.mock.method(bus, 'readStreamBounds');
  const scan = createStreamScanner(bus, async () => {});
  using _listening = scan.listen(() => {});
  const listReadStreams = async (atMs: number, hint?: string) => {
    nowMs = atMs;
    readBounds.mock.resetCalls();
    if (hint !== undefined) scan.markChanged(hint);
    await scan.read();
    return readBounds.mock.calls.map((call) => call.arguments[0]);
  };
  await listReadStreams(0);
  assert.deepEqual(await listReadStreams(SCAN_POLL_MS - 1, SOURCE), [SOURCE]);
  assert.deepEqual(await listReadStreams(SCAN_POLL_MS, SOURCE), [EVENTS_STREAM, SOURCE]);
  assert.deepEqual(await listReadStreams(SCAN_POLL_MS + 1), [EVENTS_STREAM, SOURCE]);
});

test('feeds that catch up together from different positions share their reads', async () => {
  const log: string[] = [];
  const seqs = Array.from({ length: 3000 }, (_, index) => index + 1);
  const pages = createPageCache(createFakeBus(seqs, log), SOURCE);
  const catchUp = async (start: number) => {
    let count = 0;
    for (let afterSeq = start; afterSeq < seqs.length;) {
      const { page, untilSeq } = await pages.read({ afterSeq, endSeq: seqs.length, limit: 500 });
      count = count + page.length;
      afterSeq = untilSeq;
    }
    assert.equal(count, seqs.length - start);
  };
  await Promise.all(Array.from({ length: 100 }, (_, index) => catchUp((index * 1237) % seqs.length)));
  assert.ok(log.length <= 20, `${log.length} reads`);
});

test('the services are listed again only when the clock has moved', async () => {
  const clock = { incarnation: 'first', tick: 1 };
  const store = { snapshot: async () => ({ clock }), listServices: async () => ({ rows: [] }) };
  const read = createRosterReader(store as unknown as RosterStore);
  for (const change of [{ tick: 2 }, { incarnation: 'restored' }]) {
    const before = await read();
    assert.equal(await read(), before);
    Object.assign(clock, change);
    assert.notEqual(await read(), before);
  }
});

test('subscribers stay in the groups that other replicas expect', () => {
  assert.deepEqual(['shop', 'billing', 'audit'].map(getDeliveryGroup), [5, 4, 0]);
});
