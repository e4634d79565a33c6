import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { createFolderState, type KmsStateStore } from '@colonnade/keyring';
import { tempDir } from '@colonnade/test-support/temp';
import { readKmsConfig } from '../config.ts';
import { loadRootKeys } from './configured-keys.ts';
import { openRootKeyCommandCheck } from './root-key-check.ts';

const KEY = randomBytes(32).toString('base64');
const WORKING_SCRIPT = `echo ${KEY}`;

async function prepare(t: TestContext) {
  const temp = await tempDir('root-key-check');
  t.after(() => temp[Symbol.asyncDispose]());
  const script = path.join(temp.path, 'unwrap');
  const runs = path.join(temp.path, 'runs');
  const state = createFolderState(temp.path);
  const setScript = (text: string) => Promise.all([writeFile(script, text), writeFile(runs, '')]);
  async function open(env: Record<string, string> = {}, sharedState: KmsStateStore = state) {
    const config = readKmsConfig({
      KMS_STATE_DIR: temp.path,
      NATS_NKEY_SEED: 'unused',
      KMS_ROOT_KEY_COMMAND: `echo >>${runs}; . ${script}`,
      ...env,
    });
    return await openRootKeyCommandCheck(config, await loadRootKeys(config), sharedState, {
      rootKeyAtRisk() {},
    });
  }
  /** Starts a replica, and returns a function that runs one check. */
  async function start(sharedState?: KmsStateStore) {
    const check = await open({}, sharedState);
    assert.ok(check);
    return async () => {
      await check.run(t.signal);
      return `${check.getLastReport().state}: ${check.getLastReport().cause}`;
    };
  }
  await setScript(WORKING_SCRIPT);
  return { state, setScript, open, start, countRuns: async () => (await readFile(runs)).length };
}

test('repeats a check after a harmless failure, and never reports the key', async (t) => {
  const { setScript, start } = await prepare(t);
  const check = await start();
  const cases: [string, RegExp][] = [
    [
      `${WORKING_SCRIPT} >&2; exit $RETRY_EXIT_CODE`,
      /^failed: the root key's unwrap command failed with exit code 75: \[key\]$/u,
    ],
    [`${WORKING_SCRIPT}; echo 'root key warning: expires soon' >&2`, /^warning: expires soon$/u],
    [`${WORKING_SCRIPT}; echo 'Using slot 0' >&2`, /^ok: $/u],
    [
      `echo ${randomBytes(32).toString('base64')}; ${WORKING_SCRIPT} >&2`,
      /^paused: .* started with: \[key\]$/u,
    ],
  ];
  for (const [script, expected] of cases) {
    await setScript(script);
    assert.match(await check(), expected);
  }
});

test('reports a warning from startup without running the command again', async (t) => {
  const { setScript, open, countRuns } = await prepare(t);
  await setScript(`${WORKING_SCRIPT}; echo 'root key warning: expires soon' >&2`);
  const last = (await open())?.getLastReport();
  assert.deepEqual([last?.state, last?.cause, await countRuns()], ['warning', 'expires soon', 1]);
});

test('all replicas together try a wrong PIN once, until one of them starts again', async (t) => {
  const { setScript, start, countRuns } = await prepare(t);
  const first = await start();
  const second = await start();
  await setScript('echo wrong PIN >&2; exit 1');
  for (const check of [first, second, first, second]) assert.match(await check(), /^paused: .*wrong PIN$/u);
  assert.equal(await countRuns(), 1);
  await setScript(WORKING_SCRIPT);
  await start();
  assert.deepEqual([await first(), await second()], ['ok: ', 'ok: ']);
});

test('tries a wrong PIN once, even if a pipeline hides the exit code', async (t) => {
  const { setScript, start, countRuns } = await prepare(t);
  const check = await start();
  await setScript('{ echo wrong PIN >&2; exit 1; } | base64');
  for (let round = 0; round < 2; round++) assert.match(await check(), /^paused: .*wrong PIN$/u);
  assert.equal(await countRuns(), 1);
});

test('does not try a wrong PIN again while the pause cannot be saved', async (t) => {
  const { state, setScript, start, countRuns } = await prepare(t);
  const create = () => Promise.reject(new ColonnadeError('bus_unavailable', 'NATS is down'));
  const check = await start({ ...state, create });
  await setScript('exit 1');
  for (let round = 0; round < 2; round++) await assert.rejects(check(), { code: 'bus_unavailable' });
  assert.equal(await countRuns(), 1);
});

test('an interval of 0 turns the check off', async (t) => {
  const { open } = await prepare(t);
  assert.equal(await open({ KMS_ROOT_KEY_CHECK_S: '0' }), undefined);
});
