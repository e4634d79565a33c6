import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { connectBus, createBusRoute } from '@colonnade/bus';
import {
  auditSubject,
  getBusPermissions,
  KMS_SNAPSHOT_SUBJECT,
  kmsJwks,
  startCall,
} from '@colonnade/contracts';
import { createNatsOperator } from '@colonnade/test-support/nats-operator';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { MIB, STREAM_SIZES, startSharedAccount } from './shared-account.ts';

test('provisioning lists every limit of the account that is too low, and changes nothing', async () => {
  await using nats = await startSharedAccount({
    account:
      'jetstream { max_file: 32MB, disk_max_stream_bytes: 8MB, max_streams: 3, max_consumers: 1, max_ack_pending: 1000 }',
  });
  await assert.rejects(nats.provision({ replicas: 3, auditWebhook: true }), {
    code: 'misconfigured',
    message:
      /NATS_REPLICAS=1\n.*max_file is 32 MiB.* 207 MiB.*\n.*disk_max_stream_bytes.* 16 MiB.*\n.*max_streams.* 7\n.*max_consumers.* 2\n.*max_ack_pending.* 8192$/u,
  });
  assert.deepEqual(await nats.readStreams(), []);
});

test('an account with just enough room is accepted without a warning', async () => {
  await using nats = await startSharedAccount({
    account:
      'jetstream { max_file: 70MB, disk_max_stream_bytes: 16MB, max_streams: 8, max_consumers: 2, max_ack_pending: 8192 }',
  });
  await nats.addShopStream('ORDERS', { max_bytes: MIB });
  await nats.provision({ maxAuditBytes: 8 * MIB });
  await nats.provision({ auditWebhook: true });
  assert.deepEqual(nats.warnings, []);
  await assert.rejects(nats.provision({ maxSharedFilesBytes: MIB }), /max_file is 70 MiB.* 71 MiB/u);
});

for (const [setting, options] of Object.entries({
  'duplicate_window to 3600s': { server: 'jetstream { limits { duplicate_window: "5m" } }' },
  'max_ack_pending of 4096': { server: 'jetstream { limits { max_ack_pending: 1000 } }' },
})) {
  test(`a limit that cannot be read is named when it is reached: ${setting}`, async () => {
    await using nats = await startSharedAccount(options);
    await assert.rejects(nats.provision(), { code: 'misconfigured', message: new RegExp(setting, 'u') });
  });
}

test('an account without JetStream is named as the cause', async () => {
  await using nats = await startSharedAccount({ account: '' });
  await assert.rejects(nats.provision(), /enable "jetstream"/u);
  // A service starts without the warning if NATS is slow to answer.
  await waitFor('the warning', async () => {
    await nats.startService('audit-sink');
    return nats.warnings.join().includes('enable "jetstream"');
  });
});

test("NATS's default max_payload gets a warning, and is named by every message that exceeds it", async () => {
  await using nats = await startSharedAccount({ server: '' });
  await nats.provision({ kmsState: true });
  const kms = await nats.startService('crypto-kms');
  const api = await nats.startService('pillar-api');
  assert.equal(
    nats.warnings.filter((warning) => /set max_payload to at least 4194304/u.test(warning)).length,
    3,
  );
  const payload = Buffer.alloc(2 * MIB);
  const message = /is over NATS's max_payload of 1048576 bytes/u;
  const call = startCall(30_000);
  const largeReply = { ...kmsJwks, wire: { writeResponse: () => payload } };
  await using _ = await kms.serve({ name: 'crypto-kms', version: '1.0.0', description: '' }, [
    createBusRoute(largeReply, async () => ({}) as never),
  ]);
  const largeRequest = { ...kmsJwks, wire: { writeRequest: () => payload } };
  for (const endpoint of [kmsJwks, largeRequest])
    await assert.rejects(api.request(endpoint, {}, call), { code: 'too_large', message });
  // Writers retry this code, so no record is dropped before the limit is raised.
  const unavailableError = { code: 'bus_unavailable', message };
  await assert.rejects(
    api.publishDurable({ subject: auditSubject('pillar-api'), msgId: '1', payload }, call),
    unavailableError,
  );
  await assert.rejects(kms.appendEntry(KMS_SNAPSHOT_SUBJECT, payload), unavailableError);
});

describe('in operator mode', () => {
  const operator = createNatsOperator({
    payload: 2 * MIB,
    tiered_limits: { R1: { disk_storage: 69 * MIB } },
  });
  const configText = `max_payload: 4MB\n${operator.configText}`;
  const warnings: string[] = [];
  const logger = { info() {}, error() {}, warn: (_: object, text: string) => void warnings.push(text) };
  const login = (servers: string, nkeySeed: string) =>
    connectBus({ servers, nkeySeed, user: 'provisioner', name: 'test', logger });

  test("a .creds file works even if it was saved on Windows, and the account's limits are checked", async () => {
    await using nats = await startTestNats({ configText });
    await using bus = await login(nats.url, `\ufeff${operator.issueCreds('any').replaceAll('\n', '\r\n')}`);
    await assert.rejects(bus.provisionStreams({}), /max_file is 69 MiB: raise it to at least 5905 MiB/u);
    await assert.rejects(bus.provisionStreams({ replicas: 3 }), /no JetStream tier R3, only R1/u);
    await bus.provisionStreams(STREAM_SIZES);
    assert.match(warnings.join(), /max_payload is 2097152 bytes/u);
  });

  test('credentials that are incomplete, too long or from another operator each get their own message', async () => {
    // From 2.15.4 on, NATS accepts long logins in operator mode, unless this limit is below its default.
    await using nats = await startTestNats({ configText: `max_control_line: 4095\n${configText}` });
    const { publish, subscribe } = getBusPermissions('pillar-api');
    const longCreds = operator.issueCreds('any', {
      publish: { allow: publish },
      subscribe: { allow: subscribe },
    });
    await assert.rejects(login(nats.url, longCreds), /set max_control_line to 16384/u);
    await assert.rejects(login(nats.url, longCreds.slice(0, -60)), /use the whole \.creds file/u);
    await assert.rejects(login(nats.url, createNatsOperator().issueCreds('any')), /does not accept user/u);
  });
});
