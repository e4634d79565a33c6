import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { encode, kmsDescribeInstallation, STREAMS_MARK_SUBJECT, zStreamsMark } from '@colonnade/contracts';
import { eventually } from '@colonnade/test-support/eventually';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { tempDir } from '@colonnade/test-support/temp';
import { createBusRoute, watchFolderOwner } from '../src/index.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const nats = resources.use(await startRealBus());
const { path: dir } = resources.use(await tempDir('folder-owner'));
const file = path.join(dir, '.installation');
const api = await nats.connectAs('pillar-api');
const reader = await nats.connectAs('hook-runner');
const kms = await nats.connectAs('crypto-kms');
let keyring = { installation: 'ours', has_store: true, keys: [] };
await kms.serve({ name: 'crypto-kms', version: '1.0.0', description: 'Names the installation.' }, [
  createBusRoute(kmsDescribeInstallation, async () => keyring),
]);
const logger = { info() {}, warn() {}, error() {} };
const markStreams = (installation: string, former_ids: string[] = []) =>
  api.putEntry(STREAMS_MARK_SUBJECT, encode(zStreamsMark, { installation, former_ids }));
const isFolderOurs = async () => (await readFile(file, 'utf8')) === 'ours\n';

async function watch(folder: string, streams: string, takesOverFolder = false) {
  await writeFile(file, folder);
  await markStreams(streams);
  return await watchFolderOwner(reader, { dir, takesOverFolder, logger });
}

test('foreign streams are not read until the real ones are back', async () => {
  await using owner = await watch('', 'theirs');
  await eventually('the pause', async () => !(await owner.mayPull()));
  assert.equal(owner.describeForeignFolder(), undefined);
  await markStreams('ours');
  await eventually('reading to resume', owner.mayPull);
  await eventually('the mark', isFolderOurs);
});

test('a foreign folder is reported until its installation is taken over', async () => {
  await using owner = await watch('theirs', 'ours');
  assert.match(await eventually('the report', owner.describeForeignFolder), /theirs.*ours/u);
  await markStreams('ours', ['theirs']);
  await eventually('the mark', isFolderOurs);
});

test('a log carries on in a foreign folder', async () => {
  await using owner = await watch('theirs', 'ours', true);
  await eventually('the mark', isFolderOurs);
  await eventually('reading to resume', owner.mayPull);
});

test('a lost keyring does not stop a reader with a new folder', async () => {
  keyring = { installation: 'new', has_store: false, keys: [] };
  await using owner = await watch('', 'ours');
  assert.equal(await owner.mayPull(), true);
});
