import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, LIMITS, type MinionRequestOutcome } from '@colonnade/contracts';
import { toKmsError } from './decrypt-secrets.ts';
import { type CompletedRequest, createOutcomeReporter } from './outcomes.ts';

function start() {
  const world = { nowMs: 1000, dropped: 0, waiting: [] as number[], isDown: false, whileSending() {} };
  const sent: MinionRequestOutcome[] = [];
  const masters: string[] = [];
  const outcomes = createOutcomeReporter({
    async sendReport(report) {
      if (world.isDown) throw new ColonnadeError('unavailable', 'no pillar-api');
      world.whileSending();
      sent.push(...report.outcomes);
      masters.push(...report.served.map(({ master }) => master));
    },
    onDropped: () => void world.dropped++,
    onWaiting: (count) => void world.waiting.push(count),
    nowMs: () => world.nowMs,
  });
  const request = { master: 'm1', pillarenv: 'auto', durationMs: 1 };
  const record = (minionId: string, overrides: Partial<CompletedRequest> = {}) =>
    outcomes.record({ ...request, minionId, code: 'ok', answer: { clock: 7 }, ...overrides });
  const takeSent = () =>
    sent.splice(0).map((outcome) => `${outcome.id} ${'fault' in outcome ? outcome.fault : outcome.clock}`);
  return { world, outcomes, record, takeSent, masters };
}

test("each minion's newest outcome is sent once, with the kind of its failure", async () => {
  const { outcomes, record, takeSent, masters } = start();
  const fail = (id: string, error: ColonnadeError) =>
    record(id, { code: 'internal', error, answer: undefined });
  fail('fixed', new ColonnadeError('value_invalid', ''));
  record('fixed');
  fail('reference', new ColonnadeError('value_invalid', ''));
  fail('secret', toKmsError(new ColonnadeError('decrypt_failed', '')));
  fail('large', new ColonnadeError('too_large', ''));
  fail('outage', toKmsError(new ColonnadeError('unavailable', '')));
  fail('denied', new ColonnadeError('forbidden', ''));
  record('late', { code: 'late' });
  record('lost', { code: 'lost', error: new ColonnadeError('redis_unavailable', '') });
  record('task', { master: 'm2', pillarenv: 'task:a,task:b' });
  await outcomes.sendIfDue();
  await outcomes.sendIfDue();
  assert.deepEqual(takeSent(), [
    'denied refusal',
    'fixed 7',
    'large data',
    'late passing',
    'lost passing',
    'outage passing',
    'reference data',
    'secret data',
  ]);
  assert.deepEqual(masters, ['m1', 'm2']);
});

test('outcomes wait for pillar-api, and one that is replaced while it is sent is not forgotten', async () => {
  const { world, outcomes, record, takeSent } = start();
  record('web');
  Object.assign(world, { isDown: true, nowMs: 9000 });
  await assert.rejects(outcomes.sendIfDue(), { code: 'unavailable' });
  assert.deepEqual(world.waiting.splice(0), [1]);
  Object.assign(world, { isDown: false, whileSending: () => record('web', { answer: { clock: 8 } }) });
  await outcomes.sendIfDue();
  assert.deepEqual(world.waiting, [0, 1], 'the queue has moved, although it is as long as before');
  await outcomes.sendIfDue();
  assert.deepEqual(takeSent(), ['web 7', 'web 8']);
});

test('a busy merger postpones its report, but not for long', async () => {
  const { world, outcomes, record, takeSent } = start();
  const runBusyRound = async () => {
    for (let i = 0; i < 2000; i++) record(`web-${i}`);
    await outcomes.sendIfDue();
    return takeSent().length;
  };
  assert.equal(await runBusyRound(), 0);
  world.nowMs += 30_000;
  assert.equal(await runBusyRound(), 2000);
});

test('refused IDs take little room, and outcomes beyond the limit are counted as dropped', async () => {
  const { world, outcomes, record, takeSent } = start();
  for (let i = 0; i < 100_000; i++) record(`stranger-${i}`, { code: 'unknown_minion', answer: undefined });
  for (let i = 0; i < LIMITS.unsentOutcomes + 3; i++) record(`web-${i}`);
  record('web-0');
  await outcomes.sendIfDue();
  assert.deepEqual([takeSent().length, world.dropped], [LIMITS.unsentOutcomes, 3 + LIMITS.refusedNames]);
});
