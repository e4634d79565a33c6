import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { startTestStack } from '@colonnade/test-support/stack';

test('the procedure for a leaked key works when it is pasted without a pause', async () => {
  await using world = await startTestStack({ env: { KMS_KEY_PREPUBLISH_S: '5', REWRAP_RUN_MS: '0' } });
  await using cli = await createBundledCli(getStackEnv(world));
  const run = async (line: string) => {
    const { code, stdout, stderr } = await cli.pipe([...line.split(' '), '--json']);
    assert.equal(code, 0, `${line}: ${stderr}`);
    return { ...JSON.parse(stdout), stderr };
  };
  const secret = { tgt_type: 'root', name: 'password', value: 'correct horse', is_secret: true };
  assert.equal((await world.api.call('POST', '/pillars', secret)).status, 201);

  await run('key rotate identity');
  await run('key rotate pillars');
  assert.ok((await run('key rewrap pillars --status')).left > 0);
  const { kid, left, pending, run: lastRun } = await run('key rewrap pillars --wait');
  assert.deepEqual(
    [kid, left, pending, lastRun.kid, lastRun.rewrapped],
    ['pillars-v2', 0, undefined, kid, 1],
  );
  assert.equal((await run('key min-version pillars 2 --yes')).stderr, '');
  assert.match((await run('key min-version identity 2 --yes')).stderr, /OpenBao.*reload/u);
});
