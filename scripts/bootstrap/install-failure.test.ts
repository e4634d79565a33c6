import assert from 'node:assert/strict';
import { it } from 'node:test';
import { hideCredentials, suggestFix } from './install-failure.mjs';

it('hides the password in a URL, and a token that was wrapped across lines', () => {
  const output = 'https://me:p@ss@mirror.example/@scope/name refused a+b-\n  │   c.d';
  assert.equal(
    hideCredentials(output, { '//mirror.example/:_authToken': 'a+b-c.d' }),
    'https://***@mirror.example/@scope/name refused ***',
  );
});

it('does not blame the network for a request that was only retried', () => {
  assert.match(
    suggestFix('[WARN] GET failed (ECONNRESET). Will retry.\nError: Permission denied'),
    /^Fix the error/u,
  );
});

it('hides a short token without garbling the words that contain it', () => {
  assert.equal(
    hideCredentials('expired: Bearer x', { '//mirror.example/:_authToken': 'x' }),
    'expired: Bearer ***',
  );
});
