import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import type { PeerChannel, PeerMessage } from '@colonnade/contracts';
import { startPeerTracker } from './peers.ts';

/** Joins as a merger on host `a`, asks once, and lets the test answer and move both clocks. */
function join(t: TestContext) {
  const time = { monotonicMs: 1000, originMs: 1_800_000_000_000 };
  t.mock.method(performance, 'now', () => time.monotonicMs);
  t.mock.method(Date, 'now', () => time.originMs + time.monotonicMs);
  const sent: PeerMessage[] = [];
  let receive: Parameters<PeerChannel['listen']>[1] = () => {};
  const channel: PeerChannel = {
    send: (_, message) => void sent.push(message),
    listen(_, listener) {
      receive = listener;
      return { [Symbol.dispose]() {} };
    },
  };
  const peers = startPeerTracker({
    channel,
    service: 'merger',
    role: '',
    host: 'a',
    isFit: () => true,
    onNewPeer() {},
  });
  peers.poll();
  const answer = ({ service = 'merger', role = '', host = 'b', aheadMs = 0, is_fit = true }) =>
    receive(service, {
      id: randomUUID(),
      host,
      role,
      asked_at_ms: sent[0]?.asked_at_ms ?? 0,
      answer: { clock_ms: Date.now() + aheadMs, is_fit },
    });
  return { peers, time, answer };
}

test("a host's many processes have one vote, and this host's have none of their own", (t) => {
  const { peers, answer } = join(t);
  for (const host of ['a', 'a', 'b', 'b', 'b']) answer({ host, aheadMs: 60_000 });
  assert.equal(peers.findClockProblem(), undefined);
  answer({ service: 'kms', host: 'c', aheadMs: 60_000 });
  assert.match(peers.findClockProblem() ?? '', /60 s behind/u);
});

test('a process notices that its clock was set without asking again', (t) => {
  const { peers, time, answer } = join(t);
  for (const host of ['b', 'c']) answer({ host });
  time.monotonicMs += 20_000;
  assert.equal(peers.findClockProblem(), undefined);
  time.originMs += 360_000;
  assert.match(peers.findClockProblem() ?? '', /360 s ahead/u);
});

test('a clock that was outvoted stays wrong when a host goes away, until it is set right', (t) => {
  const { peers, time, answer } = join(t);
  for (const host of ['b', 'c']) answer({ host, aheadMs: 60_000 });
  time.monotonicMs += 600_000;
  peers.poll();
  assert.match(peers.findClockProblem() ?? '', /60 s behind/u);
  time.originMs += 60_000;
  assert.equal(peers.findClockProblem(), undefined);
});

test('hosts that went away long ago cannot outvote a clock', (t) => {
  const { peers, time, answer } = join(t);
  for (const host of ['b', 'c']) answer({ host });
  time.monotonicMs += 600_000;
  peers.poll();
  time.originMs += 60_000;
  assert.equal(peers.findClockProblem(), undefined);
});

test('only a prompt answer from a fit process with the same service and role is evidence', (t) => {
  const { peers, time, answer } = join(t);
  for (const overrides of [{ service: 'kms' }, { role: 'copy' }, { is_fit: false }]) answer(overrides);
  assert.equal(peers.hasFitSibling(), false);
  answer({});
  assert.equal(peers.hasFitSibling(), true);
  time.monotonicMs += 5000;
  answer({});
  assert.equal(peers.hasFitSibling(), false);
});
