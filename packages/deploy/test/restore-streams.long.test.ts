import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { createUserNkey } from '@colonnade/bus';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { startTestNats } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { jetstreamManager } from '@nats-io/jetstream';
import { restoreStreams, saveStreams } from '../src/backup/streams.ts';
import type { Installation } from '../src/installation.ts';
import { withNats } from '../src/servers/nats.ts';

test('a restore names every stream that is in the way before it restores the first', async () => {
  await using dir = await tempDir('restore');
  const ca = await createTestAuthority(dir.path, 'ca');
  const { certFile, keyFile } = await ca.issue('nats');
  const configText = `tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 30 }`;
  await using server = await startTestNats({ configText });
  const site = {
    config: {},
    hosts: ['127.0.0.1'],
    missing: new Set(),
    ports: { nats: server.port },
    timeoutMs: 30_000,
    secrets: { nkey: createUserNkey, get: () => readFileSync(ca.certFile, 'utf8') },
  } as unknown as Installation;
  await withNats(site, 'backup', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    const existingStreams = ['AUDIT_DEAD', 'EVENTS'];
    for (const name of ['AUDIT', ...existingStreams]) await streams.add({ name });
    await saveStreams(site, dir.path);
    await streams.delete('AUDIT');
    await assert.rejects(restoreStreams(site, dir.path, true), /already has AUDIT_DEAD, EVENTS/u);
    assert.deepEqual(await Array.fromAsync(streams.names()), existingStreams);
    for (const name of existingStreams) await streams.delete(name);
    await restoreStreams(site, dir.path, true);
    assert.deepEqual(await Array.fromAsync(streams.names()), ['AUDIT', ...existingStreams]);
  });
});
