import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { FileRecord } from '@colonnade/contracts';
import { fromPlain } from '@colonnade/value';
import { looksSecret } from '../host/secret-guess.ts';
import { findSuspects } from './suspects.ts';

const suspectsIn = (name: string, value: object, not_secret: string[] = []) =>
  findSuspects({ kind: 'pillar', name, form: fromPlain(value) } as FileRecord, { not_secret });

test('the CLI guesses the same secrets as the Salt export', () => {
  const file = new URL('../../../../infra/salt/test/secret-guesses.json', import.meta.url);
  const guesses: Record<string, [string, string][]> = JSON.parse(readFileSync(file, 'utf8'));
  for (const [kind, fields] of Object.entries(guesses))
    for (const [path, text] of fields)
      assert.equal(looksSecret(path.split(':'), text), kind === 'secret', path);
});

test('accepts the values that the export leaves unencrypted', () => {
  const proxy = {
    locations: [{ proxy_pass: 'http://127.0.0.1:8001' }],
    ssl_certificate_key: '/etc/ssl/site.key',
  };
  assert.deepEqual(suspectsIn('proxy', { ...proxy, pass: 2n }), { refused: [], doubted: [] });
  assert.deepEqual(suspectsIn('colonnade_merge', { app_secrets: 'deep' }), { refused: [], doubted: [] });
});

test('warns about a value that earlier releases accepted, instead of refusing it', () => {
  const site = { auth_salt: 'Hq7nD4sYc1Jf6XeA', users: [{ password: 'hunter' }], passwords: { ann: 1234n } };
  assert.deepEqual(suspectsIn('site', site), {
    refused: ['site:users:*:password', 'site:passwords'],
    doubted: ['site:auth_salt'],
  });
  const listed = ['site:users:*:password', 'site:passwords', 'site:auth_salt'];
  assert.deepEqual(suspectsIn('site', site, listed), { refused: [], doubted: [] });
});
