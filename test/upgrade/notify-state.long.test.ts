import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { findFreePort } from '@colonnade/test-support/free-port';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import * as deploy from '../../packages/deploy/src/index.ts';
import { PORT_NAMES } from '../../packages/deploy/src/parts.ts';

test('a problem that the last release has reported is not reported again', async (t) => {
  const released: typeof deploy = await import(
    path.join(await installRelease(LAST_RELEASE), 'packages/deploy/src/index.ts')
  );
  await using dir = await tempDir('notify-state');
  const file = path.join(dir.path, 'colonnade.yaml');
  // Nothing listens on these ports, which is the problem.
  const ports: Record<string, number> = {};
  for (const name of Object.keys(PORT_NAMES)) ports[name] = await findFreePort();
  await writeFile(file, JSON.stringify({ hosts: ['127.0.0.1'], ports, notify: 'cat >> inbox' }));
  /** A problem is reported once three checks have seen it. */
  async function checkThreeTimes(version: typeof deploy) {
    const site = version.openInstallation(file, {
      version: '1',
      signal: t.signal,
      print() {},
      createSecrets: true,
    });
    site.secrets.put('health-token', 'any');
    const check = () => version.runWatcher(site, version.openFileStateStore([dir.path]));
    return [await check(), await check(), await check()];
  }

  assert.match(String((await checkThreeTimes(released)).at(-1)), /NATS is unreachable/u);
  assert.deepEqual(await checkThreeTimes(deploy), [undefined, undefined, undefined]);
});
