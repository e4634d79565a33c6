import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLeaselessRunnerDetector } from './leaseless-runners.ts';

/** @param polls one character per poll: `r` finds a reader, `-` finds none, and `!` gets no response from NATS */
async function runPolls(polls: string) {
  let currentPoll = '';
  const readers = createLeaselessRunnerDetector({
    countPulls: async () =>
      currentPoll === '!' ? Promise.reject(new Error('no NATS')) : Number(currentPoll === 'r'),
  });
  let presence: string | undefined;
  for (currentPoll of polls) presence = await readers.poll();
  return presence;
}

test('a runner without a lease is not considered gone between two pulls or after a NATS outage', async () => {
  const long = 'r'.repeat(100);
  assert.equal(await runPolls(long), 'now');
  assert.equal(await runPolls(`${long}-`), 'lately');
  assert.equal(await runPolls(`${long}${'!'.repeat(100)}-`), 'lately');
  assert.equal(await runPolls(`${long}${'-'.repeat(40)}r-`), 'lately');
  assert.equal(await runPolls(`${long}${'-'.repeat(41)}`), 'none');
});

test("a lone runner becomes the leader immediately, and the previous leader's leftover pull delays it only briefly", async () => {
  assert.equal(await runPolls('-'), 'none');
  assert.equal(await runPolls('r--'), 'none');
  await assert.rejects(runPolls('!'), /no NATS/u);
});
