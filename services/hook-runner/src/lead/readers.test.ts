import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchReaders } from './readers.ts';

/** @param looks one character per poll: `r` finds a reader, `-` finds none, and `!` gets no response from NATS */
async function lastOf(looks: string) {
  let look = '';
  const readers = watchReaders({
    countPulls: async () => (look === '!' ? Promise.reject(new Error('no NATS')) : Number(look === 'r')),
  });
  let found: string | undefined;
  for (look of looks) found = await readers.look();
  return found;
}

test('a runner without a lease is not considered gone between two pulls or after a NATS outage', async () => {
  const long = 'r'.repeat(100);
  assert.equal(await lastOf(long), 'now');
  assert.equal(await lastOf(`${long}-`), 'lately');
  assert.equal(await lastOf(`${long}${'!'.repeat(100)}-`), 'lately');
  assert.equal(await lastOf(`${long}${'-'.repeat(40)}r-`), 'lately');
  assert.equal(await lastOf(`${long}${'-'.repeat(41)}`), 'none');
});

test("a lone runner becomes the leader immediately, and the previous leader's leftover pull delays it only briefly", async () => {
  assert.equal(await lastOf('-'), 'none');
  assert.equal(await lastOf('r--'), 'none');
  await assert.rejects(lastOf('!'), /no NATS/u);
});
