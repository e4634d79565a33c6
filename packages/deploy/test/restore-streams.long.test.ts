import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { CONTINUED_STREAM_KEY, createUserNkey, deriveExchangeUserKey } from '@colonnade/bus';
import {
  encode,
  eventSubject,
  KMS_READ_BARRIER_SUBJECT,
  KMS_SNAPSHOT_SUBJECT,
  kmsListKeys,
  SHARED_FILES_PREFIX,
  zCloudEvent,
} from '@colonnade/contracts';
import type { OutboxRow } from '@colonnade/estate-store';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { startTestNats } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { AckPolicy, DiscardPolicy, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { headers, type NatsConnection } from '@nats-io/transport-node';
import { runRestoreDrill } from '../src/backup/drill.ts';
import { writeManifest } from '../src/backup/manifest.ts';
import { PARTIAL_SUFFIX, saveServers } from '../src/backup/servers.ts';
import { getTailFile } from '../src/backup/stream-tail.ts';
import { holdAuditRecords, restoreStreams, saveLiveStream, saveStream } from '../src/backup/streams.ts';
import { BACKUP_AUDIT_READERS, BACKUP_PERMISSIONS } from '../src/config/nats.ts';
import type { Installation } from '../src/installation.ts';
import { withNats } from '../src/servers/nats.ts';

/** Without its own reader, a backup cannot keep AUDIT's records in the stream. */
const WITHOUT_READERS = BACKUP_PERMISSIONS.publish.filter((subject) => !subject.includes('.CONSUMER.'));

/** The users `operator` and `exchange` may do anything. */
async function startSite(dir: string, publish = BACKUP_PERMISSIONS.publish) {
  const ca = await createTestAuthority(dir, 'ca');
  const { certFile, keyFile } = await ca.issue('nats');
  const keys = { backup: createUserNkey(), operator: createUserNkey() };
  const exchangeKey = randomBytes(32).toString('base64');
  const users = [
    { nkey: keys.backup.publicKey, permissions: { ...BACKUP_PERMISSIONS, publish } },
    { nkey: keys.operator.publicKey },
  ];
  const exchangeUsers = [{ nkey: deriveExchangeUserKey(exchangeKey, 'EXCHANGE').getPublicKey() }];
  const configText = `tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 30 }
authorization { timeout: 30 }
accounts {
  COLONNADE { jetstream: enabled, users: ${JSON.stringify(users)} }
  EXCHANGE { jetstream: enabled, users: ${JSON.stringify(exchangeUsers)} }
}`;
  const server = await startTestNats({ configText });
  const site = {
    config: { exchange: true },
    hosts: ['127.0.0.1'],
    missing: new Set(),
    ports: { nats: server.port, exchange: server.port },
    timeoutMs: 30_000,
    secrets: {
      nkey: (user: keyof typeof keys) => keys[user],
      get: (name: string) => (name === 'ca.crt' ? readFileSync(ca.certFile, 'utf8') : exchangeKey),
      path: () => ca.certFile,
    },
  } as unknown as Installation;
  return { site, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

/** Publishes more than NATS sends ahead, so that a snapshot is slow to reach what follows. */
async function publishBallast(nats: NatsConnection, prefix: string): Promise<void> {
  for (let index = 0; index < 40; index += 1)
    await jetstream(nats).publish(`${prefix}.${index}`, randomBytes(500_000));
}

/** Stalls the next snapshot at its first chunk until `action` is done. */
async function runDuringSnapshot(t: TestContext, action: () => Promise<unknown>): Promise<void> {
  await using file = await open(import.meta.filename);
  const prototype = Object.getPrototypeOf(file);
  const append = t.mock.method(prototype, 'appendFile', async function (this: typeof file, data: Uint8Array) {
    append.mock.restore();
    await action();
    await this.appendFile(data);
  });
}

/** Repeats `write` until disposed of. */
function writeSteadily(write: () => Promise<unknown>): AsyncDisposable {
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await write();
  })();
  return {
    async [Symbol.asyncDispose]() {
      isWriting = false;
      await writing;
    },
  };
}

test('a restore names every stream that is in the way before it restores the first', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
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

test('a stream that moves continues the original, but not once it is restored from a backup', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    const { created } = await streams.add({ name: 'AUDIT' });
    const copy = async (isMove: boolean) => {
      await saveLiveStream(site, 'AUDIT', dir.path);
      await streams.delete('AUDIT');
      await restoreStreams(site, dir.path, true, isMove);
      return (await streams.info('AUDIT')).config.metadata?.[CONTINUED_STREAM_KEY];
    };
    assert.equal(await copy(true), created);
    assert.equal(await copy(false), undefined);
    // crypto-kms and hook-runner take this for the time of the restore.
    assert.ok(Date.parse((await streams.info('AUDIT')).created) > Date.parse(created));
  });
});

test('the copy of AUDIT has no hole, even if another backup ends and audit-sink takes every record meanwhile', async (t) => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
    const { streams, consumers } = await jetstreamManager(nats);
    await streams.add({ name: 'AUDIT', retention: RetentionPolicy.Interest });
    await consumers.add('AUDIT', { durable_name: 'file', ack_policy: AckPolicy.All });
    // This is several times what NATS sends ahead.
    const count = 80;
    for (let index = 0; index < count; index += 1)
      await jetstream(nats).publish('AUDIT', randomBytes(500_000));
    const reader = await jetstream(nats).consumers.get('AUDIT', 'file');
    const last = (await Array.fromAsync(await reader.fetch({ max_messages: count }))).at(-1);
    const otherHold = await holdAuditRecords(nats);
    await runDuringSnapshot(t, async () => {
      await otherHold.release();
      await last?.ackAck();
    });
    assert.deepEqual(await saveLiveStream(site, 'AUDIT', dir.path), { lastSeq: count, isWhole: true });
    await waitFor('an empty stream', async () => (await streams.info('AUDIT')).state.messages === 0);
    await streams.delete('AUDIT');
    await restoreStreams(site, dir.path, true);
    assert.equal((await streams.info('AUDIT')).state.messages, count);
    await waitFor('the end of the restored hold', async () => {
      return (await streams.info('AUDIT')).state.consumer_count === 1;
    });
  });
});

test('killed backups neither block the next one nor keep the records of AUDIT, but a slow one keeps them', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    const readState = async () => (await streams.info('AUDIT')).state;
    await streams.add({ name: 'AUDIT', retention: RetentionPolicy.Interest });
    const slowHold = await holdAuditRecords(nats);
    // The connection closes without a release, as it does after a kill.
    for (const _ of BACKUP_AUDIT_READERS) await withNats(site, 'backup', holdAuditRecords);
    await jetstream(nats).publish('AUDIT', 'record');
    assert.equal((await saveLiveStream(site, 'AUDIT', dir.path)).isWhole, true);
    await waitFor('a single reader', async () => (await readState()).consumer_count === 1);
    assert.equal((await readState()).messages, 1);
    assert.equal(await slowHold.release(), true);
    await waitFor('an empty stream', async () => (await readState()).messages === 0);
  });
});

for (const [name, user, retention] of [
  ['AUDIT', 'operator', RetentionPolicy.Interest],
  ['INBOX_shop', 'exchange', RetentionPolicy.Workqueue],
] as const) {
  test(`the restored reader of ${name} skips nothing, even if it got ahead of the snapshot`, async (t) => {
    await using dir = await tempDir('restore');
    await using server = await startSite(dir.path);
    const { site } = server;
    await withNats(site, user, async (nats) => {
      const { streams, consumers } = await jetstreamManager(nats);
      const client = jetstream(nats);
      await streams.add({ name, subjects: ['data.>'], retention, allow_direct: name !== 'AUDIT' });
      const config = { durable_name: 'shop', filter_subject: 'data.new', ack_policy: AckPolicy.Explicit };
      await consumers.add(name, config);
      await consumers.add(name, { ...config, durable_name: 'idle', filter_subject: 'data.large.*' });
      await publishBallast(nats, 'data.large');
      const take = async () => (await client.consumers.get(name, 'shop')).next({ expires: 1000 });
      await runDuringSnapshot(t, async () => {
        // These fill the last file that the snapshot knows of.
        for (let index = 0; index < 20; index += 1) {
          await client.publish('data.new', randomBytes(500_000));
          await (await take())?.ackAck();
        }
        await client.publish('data.new', 'waiting');
      });
      await saveLiveStream(site, name, dir.path);
      await streams.delete(name);
      await restoreStreams(site, dir.path, true);
      await client.publish('data.new', 'later');
      const received: string[] = [];
      for (let message = await take(); message !== null; message = await take()) {
        if (message.data.length < 100) received.push(message.string());
        await message.ackAck();
      }
      // A record that came after the snapshot began is left to the copy of the audit log.
      assert.deepEqual(received, name === 'AUDIT' ? ['later'] : ['waiting', 'later']);
    });
  });
}

test('a receipt from before a restore acknowledges nothing after it', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'exchange', async (nats) => {
    const { streams, consumers } = await jetstreamManager(nats);
    const client = jetstream(nats);
    const name = 'INBOX_shop';
    await streams.add({
      name,
      subjects: ['inbox.*'],
      retention: RetentionPolicy.Workqueue,
      allow_direct: true,
    });
    await consumers.add(name, {
      durable_name: 'shop',
      filter_subject: 'inbox.event',
      ack_policy: AckPolicy.Explicit,
    });
    const take = async () => (await client.consumers.get(name, 'shop')).next();
    await client.publish('inbox.event', 'saved', { msgID: 'saved' });
    await saveLiveStream(site, name, dir.path);
    await client.publish('inbox.event', 'not saved');
    await take();
    const stale = await take();
    await streams.delete(name);
    await restoreStreams(site, dir.path, true);
    assert.equal((await client.publish('inbox.event', 'saved', { msgID: 'saved' })).duplicate, true);
    await client.publish('inbox.event', 'new');
    assert.deepEqual([(await take())?.string(), (await take())?.string()], ['saved', 'new']);
    await stale?.ackAck();
    assert.equal((await streams.info(name)).state.messages, 2);
  });
});

test('without a hold, a copy of AUDIT with a hole is taken again, and would fail a drill', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path, WITHOUT_READERS);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    for (const isRepeated of [false, true]) {
      rmSync(`${dir.path}/AUDIT.json`, { force: true });
      await streams.add({ name: 'AUDIT', subjects: ['audit.*'] });
      await publishBallast(nats, 'audit');
      const saving = isRepeated
        ? saveLiveStream(site, 'AUDIT', dir.path)
        : saveStream(nats, 'AUDIT', new Date().toISOString(), dir.path);
      await waitFor('the copy', () => existsSync(`${dir.path}/AUDIT.json`), { everyMs: 1 });
      await streams.purge('AUDIT');
      await saving;
      await streams.delete('AUDIT');
      const restoring = restoreStreams(site, dir.path, true);
      await (isRepeated ? restoring : assert.rejects(restoring, /the backup recorded 40/u));
      await streams.delete('AUDIT');
    }
  });
});

test('the copy of SHARED_FILES is whole while files are shared again and again', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    const name = 'SHARED_FILES';
    const subjects = [`${SHARED_FILES_PREFIX}.>`];
    await streams.add({ name, subjects, max_msgs_per_subject: 1, allow_msg_ttl: true, allow_direct: true });
    await publishBallast(nats, `${SHARED_FILES_PREFIX}.large`);
    const put = (key: string, data: string, options = {}) =>
      jetstream(nats).publish(`${SHARED_FILES_PREFIX}.${key}`, data, { ttl: '3600s', ...options });
    const get = (key: string) => streams.getMessage(name, { last_by_subj: `${SHARED_FILES_PREFIX}.${key}` });
    const sources = ['a', 'b', 'c'].map((id) => ({ id, version: 0, seq: 0 }));
    const share = async (source: (typeof sources)[number]) => {
      const { id, version, seq } = source;
      source.version += 1;
      await put(`piece.${id}.${source.version}`, 'data');
      source.seq = (
        await put(`list.${id}`, String(source.version), { expect: { lastSubjectSequence: seq } })
      ).seq;
      await put(`piece.${id}.${version}`, '', { ttl: '1s' });
    };
    await Promise.all(sources.map(share));
    {
      await using writers = new AsyncDisposableStack();
      for (const source of sources) writers.use(writeSteadily(() => share(source)));
      assert.equal((await saveLiveStream(site, name, dir.path)).isWhole, true);
    }
    await streams.delete(name);
    await restoreStreams(site, dir.path, true);
    for (const { id } of sources) {
      const list = await get(`list.${id}`);
      assert.equal((await get(`piece.${id}.${list?.string()}`))?.string(), 'data');
      assert.match(String(list?.header.get('Nats-TTL')), /^3\d{3}s$/u);
    }
  });
});

test('a full stream has room for its tail, even if the snapshot has a file that was removed meanwhile', async (t) => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    const name = 'SHARED_FILES';
    const subject = `${SHARED_FILES_PREFIX}.new`;
    await streams.add({ name, subjects: [`${SHARED_FILES_PREFIX}.>`], allow_direct: true });
    await publishBallast(nats, `${SHARED_FILES_PREFIX}.large`);
    const { bytes, first_seq } = (await streams.info(name)).state;
    await streams.update(name, { max_bytes: bytes, discard: DiscardPolicy.New });
    const data = 'x'.repeat(400_000);
    await runDuringSnapshot(t, async () => {
      await streams.deleteMessage(name, first_seq, false);
      await jetstream(nats).publish(subject, data);
    });
    await saveLiveStream(site, name, dir.path);
    await streams.delete(name);
    await restoreStreams(site, dir.path, true);
    assert.equal((await streams.getMessage(name, { last_by_subj: subject }))?.string(), data);
  });
});

test('the copy of a busy inbox has its position, and the events that became dead letters meanwhile', async (t) => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'exchange', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    const name = 'INBOX_shop';
    const advisory = `$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.${name}.shop`;
    await streams.add({
      name,
      subjects: ['inbox.>', advisory],
      retention: RetentionPolicy.Workqueue,
      allow_rollup_hdrs: true,
      allow_direct: true,
    });
    await jetstream(nats).publish('inbox.webhook', 'old');
    await publishBallast(nats, 'inbox.large');
    const publish = (subject: string, data: string, header: string, value: string) => {
      const messageHeaders = headers();
      messageHeaders.set(header, value);
      return jetstream(nats).publish(subject, data, { headers: messageHeaders });
    };
    let { seq } = await jetstream(nats).publish('inbox.event', 'order');
    const write = async () => {
      await publish('inbox.position', 'here', 'Nats-Rollup', 'sub');
      await jetstream(nats).publish(advisory, JSON.stringify({ stream_seq: seq }));
      const movedSeq = seq;
      ({ seq } = await publish('inbox.dead', 'order', 'Colonnade-Reason', 'refused: très tard'));
      await streams.deleteMessage(name, movedSeq, false);
    };
    await write();
    await runDuringSnapshot(t, () => publish('inbox.webhook', 'new', 'Nats-Rollup', 'sub'));
    {
      await using _writer = writeSteadily(write);
      assert.equal((await saveLiveStream(site, name, dir.path)).isWhole, true);
    }
    // After a replay, an advisory's sequence number would name another event.
    assert.ok(!readFileSync(getTailFile(dir.path, name), 'utf8').includes(advisory));
    await streams.delete(name);
    await restoreStreams(site, dir.path, true);
    const { subjects } = (await streams.info(name, { subjects_filter: '>' })).state;
    assert.deepEqual([subjects?.['inbox.position'], subjects?.['inbox.webhook']], [1, 1]);
    const letter = await streams.getMessage(name, { last_by_subj: 'inbox.dead' });
    assert.deepEqual(
      [letter?.string(), letter?.header.get('Colonnade-Reason')],
      ['order', 'refused: très tard'],
    );
  });
});

test('the copy of KMS_STATE is whole despite reads, but not if the keys keep being replaced', async () => {
  const name = 'KMS_STATE';
  const subject = KMS_SNAPSHOT_SUBJECT;
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
    const { streams } = await jetstreamManager(nats);
    await streams.add({ name, subjects: ['colonnade.>'], max_msgs_per_subject: 1, allow_direct: true });
    const publish = (to: string) => jetstream(nats).publish(to, 'data');
    // The copy must take long enough for a write to get in.
    for (let index = 0; index < 24; index += 1)
      await jetstream(nats).publish(`colonnade.large.${index}`, randomBytes(500_000));
    await publish(subject);
    await publish(KMS_READ_BARRIER_SUBJECT);
    let snapshots = 0;
    let write = async () => {
      await publish(KMS_READ_BARRIER_SUBJECT);
      // This stands for an expiry.
      await streams.deleteMessage(name, snapshots, false);
    };
    nats.subscribe('$JS.SNAPSHOT.ACK.>', {
      callback(_, { subject: ack }) {
        if (!ack.includes(name) || !ack.endsWith('.1')) return;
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
    await assert.rejects(saveLiveStream(site, name, dir.path), /may lack the keys/u);
  });
});

test('a copy that is marked as partial fails a drill', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  writeFileSync(`${dir.path}/SHARED_FILES${PARTIAL_SUFFIX}`, '');
  const metadata = { version: '1', root_key: 'k', created_at: new Date().toISOString() };
  await writeManifest(dir.path, { ...metadata, streams: ['SHARED_FILES'] });
  await assert.rejects(runRestoreDrill(server.site, dir.path), /may lack messages of SHARED_FILES/u);
});

test('the estate is copied with the events since their copy, and again if a key was barred meanwhile', async () => {
  await using dir = await tempDir('restore');
  await using server = await startSite(dir.path);
  const { site } = server;
  await withNats(site, 'operator', async (nats) => {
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
