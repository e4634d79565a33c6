import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '../../../test/support/temp.ts';
import { holdLastingPort } from '../src/lasting-port.ts';
import { loadSecrets } from '../src/secrets.ts';
import { startChild, waitReady } from '../src/servers/index.ts';

test('waits for a component that takes hours to start, and reports progress', async (t) => {
  await using dir = await tempDir('slow');
  const logFile = path.join(dir.path, 'log');
  await using child = await startChild({ command: 'sleep', args: ['600'], logFile: '/dev/null' });
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  let looks = 0;
  const probe = async () => {
    looks += 1;
    nowMs += 3_600_000;
    return looks === 3 ? 'ready' : undefined;
  };
  const said: string[] = [];
  assert.equal(
    await waitReady('part', child, logFile, probe, { report: (text) => said.push(text) }),
    'ready',
  );
  assert.deepEqual(said, [
    `part is still starting after 3600 s; its log: ${logFile}`,
    `part is still starting after 7200 s; its log: ${logFile}`,
  ]);
});

test('stops waiting for a component that has exited', async () => {
  await using dir = await tempDir('ended');
  const logFile = path.join(dir.path, 'log');
  const child = await startChild({ command: 'sh', args: ['-c', 'echo no; exit 3'], logFile });
  await assert.rejects(
    waitReady('part', child, logFile, async () => undefined),
    /part ended with exit code 3.*no/su,
  );
});

test('reuses the previous port if it is free, and never replaces an explicitly requested port', async () => {
  await using dir = await tempDir('port');
  const first = await holdLastingPort(dir.path, 'api', 0);
  await assert.rejects(holdLastingPort(dir.path, 'api', first.port), { code: 'unavailable' });
  await first[Symbol.asyncDispose]();
  {
    await using again = await holdLastingPort(dir.path, 'api', 0);
    assert.equal(again.port, first.port);
    await using other = await holdLastingPort(dir.path, 'api', 0);
    assert.notEqual(other.port, first.port);
  }
});

test('reports a missing root key instead of generating one when a keyring exists', async () => {
  await using dir = await tempDir('secrets');
  const secrets = path.join(dir.path, 'secrets');
  await assert.rejects(loadSecrets(secrets, dir.path), /kms-root-key is missing.*restore/u);
  assert.equal(existsSync(secrets), false);
});
