import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectBus, createUserNkey } from '@colonnade/bus';
import { inboxPrefix } from '@colonnade/contracts';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { startTestNats } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { connect } from '@nats-io/transport-node';
import { collectVitals } from '../src/vitals.ts';

test("a service's vitals list its client certificate with its other certificates, even on standby", async () => {
  await using dir = await tempDir('client');
  const ca = await createTestAuthority(dir.path, 'ca');
  const { certFile, keyFile } = await ca.issue('nats');
  const tls = { caFile: ca.certFile, ...(await ca.issue('client')) };
  await using nats = await startTestNats({
    configText: `tls { cert_file: "${certFile}", key_file: "${keyFile}", ca_file: "${ca.certFile}", verify: true, timeout: 30 }`,
  });
  const servers = nats.url;
  const name = 'hook-runner';
  const nkeySeed = createUserNkey().seed;
  await using bus = await connectBus({ servers, user: name, name, nkeySeed, logger: console, ...tls });
  const readVitals = async () => ({ certificates: [{ name: 'other', is_ca: false, ends_at_ms: 1 }] });
  await using _active = await bus.serve({ name, version: '1.0.0', description: '', readVitals }, []);
  using _standby = bus.serveVitals(name, async () => ({}));
  await using client = await connect({ servers, tls, inboxPrefix: inboxPrefix('pillar-api') });
  const vitals = await waitFor('both answers', async () => {
    const replies = await collectVitals(client, 500);
    return replies.length === 2 ? replies : undefined;
  });
  const certificateNames = vitals.map(({ certificates }) =>
    certificates.map((certificate) => certificate.name).join(),
  );
  assert.deepEqual(certificateNames.sort(), ['client', 'other,client']);
});
