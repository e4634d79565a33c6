import assert from 'node:assert/strict';
import { rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { serializePolicy } from '@colonnade/policies/text';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { openRunStore } from '../store/run-store.ts';
import { createTelemetry } from '../telemetry.ts';
import { reconcilePolicyFolders } from './check-folders.ts';
import { getPolicyFolders, readPolicyDigest, swapFolders, writeNextPolicy } from './policy-folders.ts';

test('regenerates only the minions whose folder does not match the recorded digest', async () => {
  await using dir = await tempDir('check');
  using runs = openRunStore(path.join(dir.path, 'hooks.sqlite'));
  const store = runs.generations;
  const ids = ['same', 'changed', 'gone', 'cut', 'back'];
  const minions = ids.map((id) => ({
    master: 'east',
    id,
    hostname: id,
    agent_type: 'salt',
    roles: [],
  }));
  const getFolders = (id: string) => getPolicyFolders(dir.path, 'east', id);
  const [before, current] = [0, 1].map((version) =>
    serializePolicy({ pillar: fromPlain({ v: version }), secrets: [] }),
  );
  assert.ok(before !== undefined && current !== undefined);
  for (const id of ids) {
    for (const { text } of [before, current]) {
      await writeNextPolicy(getFolders(id), text);
      await swapFolders(getFolders(id));
    }
  }
  store.recordSwapped(
    minions.map((minion) => ({ minion, digest: current.digest })),
    undefined,
  );
  await writeFile(path.join(getFolders('changed').current, 'pillar.json'), '');
  await rm(path.dirname(getFolders('gone').current), { recursive: true });
  // Simulate a crash between the two renames, and a crash before either rename reached the disk.
  await rename(getFolders('cut').current, getFolders('cut').next);
  await rm(getFolders('back').current, { recursive: true });
  const silent = createLogger({ service: 'hook-runner', level: 'fatal', destination: { write() {} } });
  const telemetry = createTelemetry(silent, createMetrics('hook-runner'));
  await reconcilePolicyFolders({ stateDir: dir.path }, store, telemetry, new AbortController().signal);
  const expected = ['back', 'changed', 'gone'];
  const touched = (store.readPending()?.touched ?? []).map((target) =>
    target.kind === 'minion' ? target.id : target.kind,
  );
  assert.deepEqual(touched.sort(), expected);
  assert.deepEqual([...store.readAllDigests().keys()].sort(), ['east/cut', 'east/same']);
  assert.equal(await readPolicyDigest(getFolders('cut').current), current.digest);
  assert.equal(await readPolicyDigest(getFolders('back').current), before.digest);
});
