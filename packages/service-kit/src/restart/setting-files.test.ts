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
