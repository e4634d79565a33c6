import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { startChild } from '@colonnade/embedded/servers';
import { MongoClient } from 'mongodb';
import { watchMembers } from '../../packages/estate-store/src/mongo/members.ts';
import { findFreePort } from '../support/free-port.ts';
import { skipWithoutMongod } from '../support/mongo.ts';
import { findMongod, startReplicaSet } from '../support/replica-set.ts';
import { tempDir } from '../support/temp.ts';
import { waitFor } from '../support/wait-for.ts';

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
  const listMembers = watchMembers(client);
  await waitFor('the router', () => client.connect(), { limitMs: 120_000 });
  await waitFor('both members', () => listMembers().length === 2);
  assert.deepEqual(listMembers(), [
    { address: `127.0.0.1:${upPort}`, fault: null, role: 'router' },
    { address: `127.0.0.1:${downPort}`, fault: 'does not answer', role: 'router' },
  ]);
});
