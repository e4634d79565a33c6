import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatHostKey } from '../identity/host-keys.ts';
import { maskTokens } from './grant.ts';

const SID = '5f1d0f0e-aaaa-bbbb-cccc-1234567890ab';
const SECRET = 'a_b-'.padEnd(43, 'x');
const JWT = 'eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJ3ZWIifQ.c2lnbmF0dXJl';

for (const [label, prefix, secret] of [
  ['an API token', 'col_0123456789abcdef_', SECRET],
  ['an enrollment token', `cole_${SID}_`, SECRET],
  ['a host key with the shortest secret', formatHostKey(SID, ''), SECRET.slice(0, 32)],
  ['a host key with the longest secret', formatHostKey(SID, ''), SECRET.padEnd(128, 'y')],
  ["a host key with a platform's token", formatHostKey(SID, ''), JWT],
  ['a webhook secret', 'whsec_', Buffer.alloc(32, 0xfb).toString('base64')],
  ['a webhook secret in a URL', 'whsec_', encodeURIComponent(Buffer.alloc(32, 0xfb).toString('base64'))],
  ['a JWT', '', JWT],
]) {
  test(`masks ${label}`, () => {
    assert.equal(maskTokens(`/tokens/${prefix}${secret}?a=1`), `/tokens/${prefix}*******?a=1`);
  });
}

test('leaves text alone that only starts like a token', () => {
  const text = `protocol_version whsec_name ${formatHostKey(SID, '')} eyJ`;
  assert.equal(maskTokens(text), text);
});
