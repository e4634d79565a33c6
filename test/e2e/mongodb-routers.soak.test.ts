import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { startChild } from '@colonnade/embedded/servers';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { findMongod, startReplicaSet } from '@colonnade/test-support/replica-set';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { MongoClient } from 'mongodb';
import { watchClusterMembers } from '../../packages/estate-store/src/mongo/members.ts';

test('routers are recognized, even one that has never answered', {
  skip: await skipWithoutMongod(),
}, async () => {
  await using resources = new AsyncDisposableStack();
  const config = new URL(resources.use(await startReplicaSet({ members: 1, flags: ['--configsvr'] })).url);
  const upPort = await findFreePort();
  const downPort = await findFreePort();
  const configdb = `${config.searchParams.get('replicaSet')}/${config.host}`;
  const router = await startChild({
    command: path.join(path.dirname(await findMongod()), 'mongos'),
    args: ['--configdb', configdb, '--bind_ip', '127.0.0.1', '--port', String(upPort), '--nounixsocket'],
    logFile: path.join(resources.use(await tempDir('mongos')).path, 'mongos.log'),
  });
  resources.defer(async () => {
    router.signal('SIGKILL');
    await router.exited;
  });
  const client = resources.use(new MongoClient(`mongodb://127.0.0.1:${upPort},127.0.0.1:${downPort}`));
  const listMembers = watchClusterMembers(client);
  await waitFor('the router', () => client.connect(), { limitMs: 120_000 });
  await waitFor('both members', () => listMembers().length === 2);
  assert.deepEqual(listMembers(), [
    { address: `127.0.0.1:${upPort}`, fault: null, role: 'router' },
    { address: `127.0.0.1:${downPort}`, fault: 'does not answer', role: 'router' },
  ]);
});
