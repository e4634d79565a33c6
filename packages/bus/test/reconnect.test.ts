import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { connectBus, createUserNkey } from '@colonnade/bus';
import type { ColonnadeError } from '@colonnade/contracts';
import { skipWithout, startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { connect } from '@nats-io/transport-node';
import { watchConnection } from '../src/connect.ts';

const logger = { info: () => {}, warn: () => {}, error: () => {} };
const skip = await skipWithout('nats');

test('a repeatedly refused login succeeds once the server knows the nkey again', {
  skip,
}, async () => {
  const { seed, publicKey } = createUserNkey();
  const renderAuthConfig = (key: string) => `authorization { users: [{ nkey: ${key} }] }`;
  await using nats = await startTestNats({ configText: renderAuthConfig(publicKey) });
  const configure = async (key: string) => {
    await writeFile(path.join(path.dirname(nats.logFile), 'nats.conf'), renderAuthConfig(key));
    process.kill(nats.pid, 'SIGHUP');
  };
  await using bus = await connectBus({
    servers: nats.url,
    user: 'operator',
    nkeySeed: seed,
    name: 'test',
    logger,
  });
  await configure(createUserNkey().publicKey);
  const countRefusals = async () =>
    (await readFile(nats.logFile, 'utf8')).match(/authentication error/gu)?.length ?? 0;
  await waitFor('three refusals', async () => (await countRefusals()) >= 3, { limitMs: 30_000 });
  assert.equal(bus.isConnected(), false);
  await configure(publicKey);
  await waitFor('the connection', () => bus.isConnected(), { limitMs: 30_000 });
});

test('a permanently closed connection is reported, unless the close was expected', { skip }, async () => {
  await using nats = await startTestNats({ configText: '' });
  const closeErrors: ColonnadeError[] = [];
  const open = async () => {
    const connection = await connect({ servers: nats.url });
    return {
      connection,
      watch: watchConnection(connection, { logger, onClosed: (error) => closeErrors.push(error) }),
    };
  };
  const expected = await open();
  expected.watch.expectClose();
  await expected.connection.close();
  assert.equal(closeErrors.length, 0);
  const other = await open();
  await other.connection.close();
  await waitFor('the end to be told', () => closeErrors.length === 1);
  assert.match(closeErrors[0]?.message ?? '', /will not reconnect/u);
  assert.equal(other.watch.isConnected(), false);
});
