import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createReplyCipher } from './sealed-reply.ts';

const reply = Buffer.from('{"value":"secret"}');

test('only the requesting process can decrypt an answer', () => {
  const requester = createReplyCipher();
  const server = createReplyCipher();
  const thief = createReplyCipher();
  const sealed = server.seal(requester.publicKey, 'subject', reply);
  assert.ok(!Buffer.from(sealed).includes('secret'));
  assert.deepEqual(requester.open(server.publicKey, 'subject', sealed), reply);
  assert.throws(() => thief.open(server.publicKey, 'subject', sealed), { code: 'internal' });
  assert.throws(() => requester.open(server.publicKey, 'another', sealed), { code: 'internal' });
  assert.throws(() => requester.open(thief.publicKey, 'subject', sealed), { code: 'internal' });
  for (let i = 0; i < sealed.length; i += 1) {
    const tampered = Uint8Array.from(sealed, (byte, index) => (index === i ? byte ^ 1 : byte));
    assert.throws(
      () => requester.open(server.publicKey, 'subject', tampered),
      { code: 'internal' },
      `byte ${i}`,
    );
  }
  assert.throws(() => requester.open(server.publicKey, 'subject', sealed.subarray(0, 20)), {
    code: 'internal',
  });
});

test('rejects an invalid key', () => {
  const server = createReplyCipher();
  for (const key of [
    '',
    'x',
    'A'.repeat(44),
    `${server.publicKey}=`,
    Buffer.alloc(32).toString('base64url'),
  ]) {
    assert.throws(() => server.seal(key, 'subject', reply), { code: 'bad_request' }, key);
  }
});
