import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fromPlain } from '@colonnade/value';
import { findLikelySecrets, isListedAsNotSecret } from './likely-secrets.ts';
import { looksSecret } from './secret-guess.ts';

test('pillar-api guesses the same secrets as the Salt export', () => {
  const file = new URL('../../../../infra/salt/test/secret-guesses.json', import.meta.url);
  const guesses: Record<string, [string, string][]> = JSON.parse(readFileSync(file, 'utf8'));
  for (const [kind, fields] of Object.entries(guesses))
    for (const [path, text] of fields)
      assert.equal(looksSecret(path.split(':'), text), kind === 'secret', `${path} ${text}`);
});

const CASES: [name: string, outline: unknown, paths: string[]][] = [
  ['db_password', 'Xk39fjq02LmZ', ['']],
  ['db', { user: 'app', password: 'hunter2', port: 5432 }, ['password']],
  ['db', { password: { '!secret': 'hunter2' }, token: { '!ref': 'other' } }, []],
  ['users', [{ name: 'ann', pass: 'hunter2' }, { name: 'bob' }], ['0:pass']],
  ['tls', { '!binary': btoa('-----BEGIN PRIVATE KEY-----') }, ['']],
  ['password', { '!text': 'hunter2' }, ['']],
  ['password', { '!secret-text': `\${a}-\${b}` }, []],
  ['dsn', { '!text': `postgres://app:hunter2@\${db:host}/app` }, ['']],
  ['dsn', { '!secret-text': `postgres://app:\${db:password}@\${db:host}/app` }, []],
  ['sshd', { PasswordAuthentication: 'no', HostKey: '/etc/ssh/host_key' }, []],
  ['auth', { password_hash_rounds: 10_000, password: 10_000 }, ['password']],
  ['app_secrets', { domain: 'mail.example', client_id: 'shop', client: 'hunter2' }, ['client']],
  ['passwords', { domain: 'hunter2', host: 'Hunter.Two' }, ['domain', 'host']],
  ['nginx', { '~(?i)^(?<head>.*)private_token': '$head' }, []],
  ['colonnade_merge', { app_secrets: 'deep' }, []],
  [
    'env',
    [
      { name: 'DB_PASSWORD', value: 'Hunter2x9' },
      { name: 'DB_USER', value: 'app' },
    ],
    ['0:value'],
  ],
  [
    'env',
    [
      { key: 'API_TOKEN', value: 'Hunter2x9' },
      { key: 'stage', value: 'prod' },
    ],
    ['0:value'],
  ],
  [
    'env',
    [
      { name: 'DB_PASSWORD_FILE', value: 'db.txt' },
      { name: 'Forgot password', value: 'help' },
    ],
    [],
  ],
  [
    'env',
    [
      { name: 'DB_PASSWORD', value: { '!ref': 'db:password' } },
      { name: 'SORT_KEY', value: 'age' },
      { name: 'GROUPING_KEY', value: 'tenant' },
    ],
    [],
  ],
  ['licenses', [{ key: 'Xk39fjq02LmZ', value: 'gold' }], ['0:key']],
  // Neither the key nor the text gives these away.
  ['redis', { users: { ann: 'Xk39fjq02LmZ' } }, []],
];

for (const [name, outline, paths] of CASES)
  test(`${name}: ${JSON.stringify(outline)} has ${paths.length} likely secrets`, () => {
    const found = findLikelySecrets([name], fromPlain(outline));
    assert.deepEqual(
      found.map(({ exactSteps }) => exactSteps.join(':')),
      paths,
    );
  });

test('a glob covers a path and everything below it, with or without list positions', () => {
  const scalar = findLikelySecrets(['a/b'], fromPlain({ users: [{ token: 'x' }] }))[0] ?? assert.fail();
  for (const glob of ['*', 'a/b', 'a/b:users', 'a/b:users:token', 'a/b:users:0:token', 'a/b:users:*:token'])
    assert.ok(isListedAsNotSecret([glob], 'a/b', scalar), glob);
  for (const glob of ['a', 'token', 'a/b:users:1'])
    assert.ok(!isListedAsNotSecret([glob], 'a/b', scalar), glob);
});
