import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  AUDIT_STREAM,
  auditSubject,
  auditWebhookConsumer,
  hooksConsumer,
  startCall,
} from '@colonnade/contracts';
import { buildApiRole, buildMergerRole } from '@colonnade/estate-store';
import { getProgramPath } from '@colonnade/test-support/bundles';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';

const SCRIPT = path.join(import.meta.dirname, '../../../scripts/provision.ts');
const DONE = 'streams and consumers are as they should be\n';

type Outcome = { code: unknown; stdout: string; stderr: string };

test('provision.ts mongo-roles prints both roles for the database', () => {
  const output = execFileSync(process.execPath, [SCRIPT, 'mongo-roles', 'shop'], { encoding: 'utf8' });
  assert.deepEqual(JSON.parse(output), [buildApiRole('shop'), buildMergerRole('shop')]);
});

describe('provision.ts streams', () => {
  let bus: RealBus;
  let manager: JetStreamManager;
  before(async () => {
    bus = await startRealBus({ auditWebhook: true });
    manager = await jetstreamManager(await bus.connectObserver());
  });
  after(() => bus[Symbol.asyncDispose]());

  const provision = (options: readonly string[], settings: Record<string, string> = {}) => {
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    const env = { NATS_URL: bus.nats.url, NATS_NKEY_SEED: bus.getNkeySeed('provisioner'), ...settings };
    execFile(
      process.execPath,
      [getProgramPath('provision'), 'streams', ...options],
      { env },
      (error, stdout, stderr) => resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
    return promise;
  };
  const readAuditCapacity = async () => (await manager.streams.info(AUDIT_STREAM)).config.max_bytes;
  const hasWebhook = () =>
    manager.consumers.info(AUDIT_STREAM, auditWebhookConsumer.durable).then(
      () => true,
      () => false,
    );

  test('reports how much space is needed, and which settings control it, when there is too little', async () => {
    const { code, stderr } = await provision([], { AUDIT_MAX_MIB: '8000' });
    assert.equal(code, 1);
    assert.match(stderr, /need 9\d{3} MiB on each NATS server: raise max_file_store.*AUDIT_MAX_MIB/u);
  });

  test("changes nothing without a setting, except to update consumers to this version's definition", async () => {
    const { stream, durable, ackWaitMs } = hooksConsumer;
    await manager.consumers.update(stream, durable, { ack_wait: 15_000_000_000 });
    const bytes = await readAuditCapacity();
    const { code, stdout } = await provision([]);
    assert.deepEqual([code, stdout], [0, `EVENTS hook-runner: ack_wait 15000000000 -> 3000000000\n${DONE}`]);
    assert.equal((await manager.consumers.info(stream, durable)).config.ack_wait, ackWaitMs * 1_000_000);
    assert.deepEqual([await readAuditCapacity(), await hasWebhook()], [bytes, true]);
    assert.deepEqual(await provision([]), { code: 0, stdout: DONE, stderr: '' });
  });

  test('shrinks a stream or removes a reader only with an explicit option, and never in a dry run', async () => {
    const bytes = await readAuditCapacity();
    const reducedSettings = { AUDIT_MAX_MIB: '8', AUDIT_WEBHOOK: 'false' };
    const refused = await provision([], reducedSettings);
    assert.equal(refused.code, 1);
    assert.match(refused.stderr, /nothing was changed.* add --audit-max-mib 8 --drop-webhook$/mu);
    const dryRun = await provision(['--dry-run', '--audit-max-mib', '8', '--drop-webhook']);
    assert.equal(dryRun.code, 0, dryRun.stderr);
    assert.match(dryRun.stdout, /^AUDIT: max_bytes 16777216 -> 8388608\n/u);
    assert.match(dryRun.stdout, /^AUDIT webhook: removed; 0 messages wait for it\nnothing was changed/mu);
    assert.equal((await provision(['--dryrun'])).code, 2);
    assert.deepEqual([await readAuditCapacity(), await hasWebhook()], [bytes, true]);
    assert.equal((await provision(['--audit-max-mib', '8'])).code, 0);
    assert.deepEqual([await readAuditCapacity(), await hasWebhook()], [bytes / 2, true]);
  });

  test('removing a reader records the messages that it never received', async () => {
    const api = await bus.connectAs('pillar-api');
    for (const msgId of ['one', 'two']) {
      const message = { subject: auditSubject('pillar-api'), msgId, payload: Buffer.from(msgId) };
      await api.publishDurable(message, startCall(5000));
    }
    assert.equal((await provision(['--drop-webhook'])).code, 0);
    assert.equal(await hasWebhook(), false);
    const last = await manager.streams.getMessage(AUDIT_STREAM, {
      last_by_subj: auditSubject('provisioner'),
    });
    const { verb, annotations } = last?.json<{ verb: string; annotations: Record<string, string> }>() ?? {};
    assert.equal(verb, 'gap');
    assert.deepEqual(
      ['reason', 'from', 'to', 'count'].map((part) => annotations?.[`colonnade/gap-${part}`]),
      ['reader_removed', '1', '2', '2'],
    );
  });
});
