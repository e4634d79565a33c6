import assert from 'node:assert/strict';
import { test } from 'node:test';
import { optionalSetting } from '../config.ts';
import { listSettingFiles } from './setting-files.ts';

test('credentials that may be deleted after their first use are not needed', () => {
  const env = { NATS_CA_FILE: '/ca', BOOTSTRAP_TOKEN_FILE: '/token', CONSOLE_CODE_FILE: '/code' };
  const settings = Object.keys(env).map((name) => [name, optionalSetting(name, String, { help: '' })]);
  const paths = listSettingFiles(Object.fromEntries(settings), env).map(({ path }) => path);
  assert.deepEqual(paths, ['/ca']);
});

test('a byte order mark does not count as damage', () => {
  const check = (name: string, text: string) => {
    const settings = { file: optionalSetting(name, String, { help: '' }) };
    return listSettingFiles(settings, { [name]: '/file' })[0]?.check?.(Buffer.from(text), Buffer.from('{}'));
  };
  assert.doesNotThrow(() => check('SIGN_IN_FILE', '\ufeff{}'));
  assert.throws(() => check('SIGN_IN_FILE', '{'), SyntaxError);
  assert.doesNotThrow(() => check('OIDC_ROLES_FILE', '\ufeff{}'));
});
