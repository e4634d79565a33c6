import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { readKmsConfig } from '../config.ts';
import { loadRootKeys } from './configured-keys.ts';
import { runKeyCommand } from './key-command.ts';

const KEY = randomBytes(32).toString('base64');
const OLD_KEY = randomBytes(32).toString('base64');

const load = (env: Record<string, string>) =>
  loadRootKeys(readKmsConfig({ KMS_STATE_DIR: '/unused', NATS_NKEY_SEED: 'unused', ...env }));

test('loads the current and old root keys from commands', async () => {
  const { root, oldRoot } = await load({
    KMS_ROOT_KEY_COMMAND: `echo ${KEY}`,
    KMS_OLD_ROOT_KEY_COMMAND: `printf %s ${OLD_KEY}`,
  });
  assert.equal(root?.key.export().toString('base64'), KEY);
  assert.equal(oldRoot?.key.export().toString('base64'), OLD_KEY);
});

test('errors name the setting and never include the key', async () => {
  const validEnv = { KMS_ROOT_KEY_COMMAND: `echo ${KEY}` };
  const cases: [Record<string, string>, RegExp][] = [
    [
      { KMS_ROOT_KEY_COMMAND: `echo ${KEY}; echo sealed >&2; exit 3` },
      /COMMAND failed with exit code 3: sealed$/u,
    ],
    [{ KMS_ROOT_KEY_COMMAND: `set -x; echo ${KEY}; false` }, /exit code 1: .*echo \[key\]/u],
    [{ KMS_ROOT_KEY_COMMAND: `echo key: ${KEY}` }, /must print the base64 of 32 bytes/u],
    [{ KMS_ROOT_KEY_COMMAND: 'true' }, /must print the base64 of 32 bytes/u],
    [
      { ...validEnv, KMS_ROOT_KEY_FILE: '/unused' },
      /KMS_ROOT_KEY_FILE and KMS_ROOT_KEY_COMMAND are both set/u,
    ],
    [{ ...validEnv, KMS_ROOT_KEY_B64: KEY }, /KMS_ROOT_KEY_B64 and KMS_ROOT_KEY_COMMAND are both set/u],
    [{ ...validEnv, KMS_OLD_ROOT_KEY_COMMAND: 'false' }, /^KMS_OLD_ROOT_KEY_COMMAND failed/u],
    [{ KMS_OLD_ROOT_KEY_COMMAND: `echo ${KEY}` }, /no new root key: set KMS_ROOT_KEY_COMMAND/u],
  ];
  for (const [env, message] of cases) {
    await assert.rejects(load(env), { code: 'misconfigured', message });
    await assert.rejects(load(env), (error: Error) => !error.message.includes(KEY));
  }
});

test('kills a pipeline that hangs', async () => {
  await assert.rejects(runKeyCommand('sleep 3600 | cat', 'SETTING', 0.05), /SETTING did not finish within/u);
});
