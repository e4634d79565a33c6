import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addsLikelySecret, mayHaveSecret } from './draft-secrets.ts';

const ORIGINAL = 'host: db\ndemo_password: public\npin: !sealed abc\n';
const isUnsafe = (draft: string): boolean => mayHaveSecret('app', ORIGINAL, `${draft}\nports: [1\n`);

test('a draft that is not YAML counts as secret if a new line looks like a secret', () => {
  for (const added of [
    'db_password: hunter2',
    'db_password:hunter2\r',
    'db_password hunter2',
    'db_password = "hunter2',
    'db: {"user": "ann", "password": "hunter2"',
    'users:\n  - name: ann\n    password: hunter2',
    'passwords:\n- hunter2',
    'passwords:\n  ann: hunter2',
    'db_password: |\n  hunter2',
    'url: postgres://ann:hunter2@db/shop',
    'word: !secret hunter2',
    'word: !secrte hunter2',
    'word: !Secret hunter2',
    'db_password: aGVsbG8xMjM0NQ==',
    'passwords:\n- aGVsbG8xMjM0NTY=',
    'passwords:\n# Staff\n  ann: hunter2',
    'env:\n- name: DB_PASSWORD\n  value: hunter2',
    '# db_password: hunter2',
    `url: !text "postgres://ann:hunter2@\${db:host}/shop"`,
  ])
    assert.equal(isUnsafe(ORIGINAL + added), true, added);
  assert.equal(isUnsafe(ORIGINAL.replace('!sealed abc', '4711')), true);
  assert.equal(isUnsafe(ORIGINAL.replace('abc', 'hunter2')), true);
  assert.equal(mayHaveSecret('app', 'pins:\n  - !sealed abc\n', 'pins:\n  - 4711\nports: ['), true);
});

test('other drafts are kept', () => {
  for (const added of [
    '',
    'url: https://db.example:8443/shop',
    'db_password: !secret',
    'db_password: !ref "db:password"',
    'db_password: !generate {type: password}',
    'passwords:\n  ann: !secret\nmotd: hello',
    'db_password: null',
    'db_password: !generate\n  type: password',
    'motd: hello !world',
    'id: !int 1',
    'motd: |\n  password rules are on the wiki',
    'db_password: !ref "db:password:main"',
    'use_password: true # for now',
    'passwords:\n  # Ask Ann',
    'env:\n- name: DB_HOST\n  value: db',
    `url: !text "postgres://ann:\${db:password}@db/shop"`,
  ])
    assert.equal(isUnsafe(ORIGINAL + added), false, added);
  assert.equal(isUnsafe(ORIGINAL.replace('pin: !sealed abc', 'port: 1')), false);
});

test('a valid draft counts as secret only for a value that is not stored yet', () => {
  const stored = { demo_password: 'public' };
  assert.equal(addsLikelySecret('app', stored, { ...stored, db_password: 'hunter2' }), true);
  assert.equal(addsLikelySecret('app', stored, { ...stored, host: 'db' }), false);
});
