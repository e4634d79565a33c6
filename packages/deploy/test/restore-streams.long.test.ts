import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { createUserNkey } from '@colonnade/bus';
import {
  encode,
  eventSubject,
  KMS_READ_BARRIER_SUBJECT,
  KMS_SNAPSHOT_SUBJECT,
  kmsListKeys,
  zCloudEvent,
} from '@colonnade/contracts';
import type { OutboxRow } from '@colonnade/estate-store';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { startTestNats } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { AckPolicy, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { runRestoreDrill } from '../src/backup/drill.ts';
import { writeManifest } from '../src/backup/manifest.ts';
import { saveServers } from '../src/backup/servers.ts';
import { restoreStreams, saveLiveStream } from '../src/backup/streams.ts';
import type { Installation } from '../src/installation.ts';
import { withNats } from '../src/servers/nats.ts';

async function startSite(dir: string) {
  const ca = await createTestAuthority(dir, 'ca');
  const { certFile, keyFile } = await ca.issue('nats');
  const configText = `tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 30 }`;
  const server = await startTestNats({ configText });
  const site = {
    config: {},
    hosts: ['127.0.0.1'],
    missing: new Set(),
    ports: { nats: server.port },
    timeoutMs: 30_000,
    secrets: { nkey: createUserNkey, get: () => readFileSync(ca.certFile, 'utf8'), path: () => ca.certFile },
  } as unknown as Installation;
  return { site, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

test('a restore names every stream that is in the way before it restores the first', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'backup', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    const existingStreams = ['AUDIT_DEAD', 'EVENTS'];
    for (const name of ['AUDIT', ...existingStreams]) await streams.add({ name });
    for (const name of ['AUDIT', ...existingStreams]) await saveLiveStream(site, name, dir.path);
    await streams.delete('AUDIT');
    await assert.rejects(restoreStreams(site, dir.path, true), /already has AUDIT_DEAD, EVENTS/u);
    assert.deepEqual(await Array.fromAsync(streams.names()), existingStreams);
    for (const name of existingStreams) await streams.delete(name);
    await restoreStreams(site, dir.path, true);
    assert.deepEqual(await Array.fromAsync(streams.names()), ['AUDIT', ...existingStreams]);
  });
});

test('the copy of AUDIT has no hole, even if audit-sink takes every record meanwhile', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'backup', async (nats) => {
    const { streams, consumers } = await jetstreamManager(nats);
    await streams.add({ name: 'AUDIT', retention: RetentionPolicy.Interest });
    await consumers.add('AUDIT', { durable_name: 'file', ack_policy: AckPolicy.All });
    // This is several times what NATS sends ahead.
    const count = 80;
    for (let index = 0; index < count; index += 1)
      await jetstream(nats).publish('AUDIT', randomBytes(500_000));
    const reader = await jetstream(nats).consumers.get('AUDIT', 'file');
    const last = (await Array.fromAsync(await reader.fetch({ max_messages: count }))).at(-1);
    const saving = saveLiveStream(site, 'AUDIT', dir.path);
    await waitFor('the copy', () => existsSync(`${dir.path}/AUDIT.json`), { everyMs: 1 });
    await last?.ackAck();
    assert.deepEqual(await saving, { lastSeq: count, isWhole: true });
    await waitFor('an empty stream', async () => (await streams.info('AUDIT')).state.messages === 0);
    await streams.delete('AUDIT');
    await restoreStreams(site, dir.path, true);
    assert.equal((await streams.info('AUDIT')).state.messages, count);
    const { inactive_threshold } = (await consumers.info('AUDIT', 'backup')).config;
    assert.ok(inactive_threshold, 'the restored reader would keep every record forever');
  });
});

for (const [name, subject, getChangedSubject, change] of [
  ['SHARED_FILES', 'colonnade.file', (count: number) => `colonnade.new.${count}`, 'new files'],
  ['KMS_STATE', KMS_SNAPSHOT_SUBJECT, () => KMS_READ_BARRIER_SUBJECT, 'reads'],
] as const) {
  test(`the copy of ${name} is whole despite ${change}, but not if its data keeps being replaced`, async () => {
    await using dir = await tempDir('restore');
    await using server = await startSite(dir.path);
    const { site } = server;
    await withNats(site, 'backup', async (nats) => {
      const { streams } = await jetstreamManager(nats);
      await streams.add({ name, subjects: ['colonnade.>'], max_msgs_per_subject: 1 });
      const publish = (to: string) => jetstream(nats).publish(to, 'data');
      // The copy must take long enough for a write to get in.
      for (let index = 0; index < 24; index += 1)
        await jetstream(nats).publish(`colonnade.large.${index}`, randomBytes(500_000));
      await publish(subject);
      await publish(getChangedSubject(0));
      let snapshots = 0;
      let write = async () => {
        await publish(getChangedSubject(snapshots));
        // This stands for an expiry.
        await streams.deleteMessage(name, snapshots, false);
      };
      nats.subscribe('$JS.SNAPSHOT.ACK.>', {
        callback(_, { subject: ack }) {
          if (!ack.endsWith('.1')) return;
          snapshots += 1;
          void write();
        },
      });
      await nats.flush();
      assert.equal((await saveLiveStream(site, name, dir.path)).isWhole, true);
      assert.equal(snapshots, 1);
      await streams.delete(name);
      await restoreStreams(site, dir.path, true);
      assert.equal((await streams.getMessage(name, { last_by_subj: subject }))?.string(), 'data');
      write = async () => void (await publish(subject));
      const saving = saveLiveStream(site, name, dir.path);
      if (name === 'KMS_STATE') return await assert.rejects(saving, /may lack the keys/u);
      assert.equal((await saving).isWhole, false);
      const metadata = { version: '1', root_key: 'k', created_at: new Date().toISOString(), streams: [name] };
      await writeManifest(dir.path, metadata);
      await assert.rejects(runRestoreDrill(site, dir.path), /may lack shared files/u);
    });
  });
}

test('the estate is copied with the events since their copy, and again if a key was barred meanwhile', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'backup', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    await streams.add({ name: 'EVENTS', subjects: [eventSubject('pillar.created')] });
    for (const name of ['AUDIT', 'KMS_STATE']) await streams.add({ name });
    let minVersion = 1;
    const listKeys = () => ({ keys: [{ name: 'pillars', min_version: minVersion, versions: [] }] });
    nats.subscribe(kmsListKeys.subject, {
      callback: (_, message) => void message.respond(encode(kmsListKeys.response, listKeys())),
    });
    let tick = 0;
    const publishChange = async () => {
      tick += 1;
      const event = encode(zCloudEvent, {
        specversion: '1.0',
        id: `i.${tick}.0`,
        source: 'urn:colonnade:estate',
        type: 'colonnade.pillar.created.v1',
        subject: '/pillars/p',
        time: new Date().toISOString(),
        datacontenttype: 'application/json',
        clock: String(tick),
        incarnation: 'i',
        data: null,
      });
      await jetstream(nats).publish(eventSubject('pillar.created'), event);
    };
    const resent: (readonly OutboxRow[] | undefined)[] = [];
    const warnings = await saveServers(site, dir.path, {
      async saveEstate(_site, _dir, listRowsToResend) {
        await publishChange();
        const clock = { incarnation: 'i', tick };
        await publishChange();
        resent.push(await listRowsToResend?.(clock));
        minVersion = 2;
      },
    });
    assert.deepEqual(warnings, []);
    assert.deepEqual(
      resent.map((rows) => rows?.map((row) => row.tick)),
      [[1], [3]],
    );
  });
});
