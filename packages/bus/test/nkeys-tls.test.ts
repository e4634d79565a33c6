import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { connect as connectTcp } from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { connectBus, createUserNkey, renderProductionNatsConfig } from '@colonnade/bus';
import { BUS_USERS, type BusUser } from '@colonnade/contracts';
import { findNatsServer, type NatsServer, startNats } from '@colonnade/embedded/servers';
import { getCliPath } from '@colonnade/test-support/bundles';
import { type CertificateFiles, createTestAuthority } from '@colonnade/test-support/certificates';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { skipWithout, startTestNats } from '@colonnade/test-support/servers';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';

const skip = skipWithoutPrograms('openssl') || (await skipWithout('nats'));

const silentLogger = { info: () => {}, warn: () => {}, error: () => {} };
const cli = getCliPath();
const runBusCreds = (dir: string, ...args: string[]) =>
  execFileSync(process.execPath, [cli, 'bus', 'creds', '--dir', dir, ...args]);

describe('the shipped NATS configuration', { skip }, () => {
  let dir: TempDir;
  let nats: NatsServer;
  let binary: string;
  const resolvePath = (name: string) => path.join(dir.path, name);
  const readSeed = async (user: BusUser) => (await readFile(resolvePath(`${user}.nk`), 'utf8')).trim();
  const install = async ({ certFile, keyFile }: CertificateFiles, caFile: string) => {
    await copyFile(certFile, resolvePath('tls.crt'));
    await copyFile(keyFile, resolvePath('tls.key'));
    await copyFile(caFile, resolvePath('ca.crt'));
  };
  const connectAs = async (
    user: BusUser,
    nkeySeed: string,
    { servers = nats.url, caFile = resolvePath('ca.crt') } = {},
  ) => connectBus({ servers, user, nkeySeed, name: 'test', caFile, logger: silentLogger });

  before(async () => {
    dir = await tempDir('nkeys');
    runBusCreds(dir.path);
    const ca = await createTestAuthority(dir.path, 'first');
    await install(await ca.issue('nats'), ca.certFile);
    const configText = renderProductionNatsConfig()
      .replaceAll('/etc/colonnade/nats/', `${dir.path}/`)
      .replace(/store_dir: .*/u, '')
      .replace('max_file_store: 17179869184', 'max_file_store: 67108864');
    ({ path: binary } = await findNatsServer({ report: () => {} }));
    nats = await startNats({ binary, dir: dir.path, configText });
  });
  after(async () => {
    await nats?.[Symbol.asyncDispose]();
    await dir[Symbol.asyncDispose]();
  });

  test('accepts every user with the nkey that "bus creds" created', async () => {
    for (const user of BUS_USERS) {
      await using bus = await connectAs(user, await readSeed(user));
      assert.ok(bus.isConnected(), user);
    }
  });

  test('rejects an unknown nkey, a password, and a login without credentials', async () => {
    await assert.rejects(connectAs('operator', createUserNkey().seed), { code: 'bus_unavailable' });
    const tls = { caFile: resolvePath('ca.crt') };
    await assert.rejects(connect({ servers: nats.url, tls, maxReconnectAttempts: 0 }));
    await assert.rejects(
      connect({ servers: nats.url, tls, user: 'operator', pass: 'operator', maxReconnectAttempts: 0 }),
    );
  });

  test('the client rejects a server certificate from another CA', async () => {
    const other = await createTestAuthority(dir.path, 'other');
    await assert.rejects(connectAs('operator', await readSeed('operator'), { caFile: other.certFile }), {
      code: 'bus_unavailable',
      message: /certificate.*COLONNADE_NATS_CA_FILE/u,
    });
  });

  test('the client accepts a certificate from a new CA without restarting', async () => {
    await using bus = await connectAs('hook-runner', await readSeed('hook-runner'));
    const ca = await createTestAuthority(dir.path, 'second');
    await install(await ca.issue('nats'), ca.certFile);
    await nats.kill('SIGTERM');
    await waitFor('the loss of the connection', () => !bus.isConnected());
    await nats.restart();
    await waitFor('the connection to the new certificate', () => bus.isConnected());
    await assert.rejects(
      connectAs('operator', await readSeed('operator'), { caFile: resolvePath('first.crt') }),
      'the server kept its old certificate',
    );
  });

  /** Reloads the server as described in `docs/operate/install-by-hand.md`. */
  const reload = () => execFileSync(binary, ['--signal', `reload=${nats.pid}`]);
  const countLogMatches = async (text: RegExp) =>
    (await readFile(nats.logFile, 'utf8')).match(text)?.length ?? 0;

  test('a reload keeps existing connections and presents the new certificate to new ones', async () => {
    const ca = resolvePath('ca.crt');
    const old = path.join(dir.path, 'before.crt');
    await copyFile(ca, old);
    const servedCertificate = await fetchServerCertificate(nats);
    // This client never reconnects, so a dropped connection cannot go unnoticed.
    const openConnection = await connect({
      servers: nats.url,
      tls: { caFile: ca },
      reconnect: false,
      authenticator: nkeyAuthenticator(Buffer.from(await readSeed('operator'))),
    });
    await using service = await connectAs('hook-runner', await readSeed('hook-runner'));
    const clientId = openConnection.info?.client_id;
    const next = await createTestAuthority(dir.path, 'third');
    await install(await next.issue('nats'), next.certFile);
    assert.equal(
      await fetchServerCertificate(nats),
      servedCertificate,
      'nobody has said that there is another one',
    );
    reload();
    await waitFor(
      'the new certificate',
      async () => (await fetchServerCertificate(nats)) !== servedCertificate,
    );
    await openConnection.flush();
    assert.deepEqual(
      [openConnection.isClosed(), openConnection.info?.client_id, service.isConnected()],
      [false, clientId, true],
    );
    await using fresh = await connectAs('operator', await readSeed('operator'));
    assert.ok(fresh.isConnected());
    await assert.rejects(connectAs('operator', await readSeed('operator'), { caFile: old }), {
      code: 'bus_unavailable',
      message: /certificate/u,
    });
    await openConnection.close();
  });

  test('a reload with an invalid certificate file changes nothing, and the server logs the failure', async () => {
    const servedCertificate = await fetchServerCertificate(nats);
    const originalCertificate = await readFile(resolvePath('tls.crt'));
    const failed = /Failed to reload/gu;
    const before = await countLogMatches(failed);
    await writeFile(resolvePath('tls.crt'), 'half a certif');
    reload();
    await waitFor('the refusal in the log', async () => (await countLogMatches(failed)) > before);
    assert.equal(await fetchServerCertificate(nats), servedCertificate);
    await using bus = await connectAs('operator', await readSeed('operator'));
    assert.ok(bus.isConnected());
    await writeFile(resolvePath('tls.crt'), originalCertificate);
  });

  test('a new nkey locks out the old one once the server reloads its configuration', async () => {
    const stolenSeed = await readSeed('tls-rotator');
    runBusCreds(dir.path, 'tls-rotator', '--new');
    process.kill(nats.pid, 'SIGHUP');
    await waitFor('the old nkey to be refused', async () => {
      const bus = await connectAs('tls-rotator', stolenSeed).catch(() => undefined);
      await bus?.[Symbol.asyncDispose]();
      return bus === undefined;
    });
    await using bus = await connectAs('tls-rotator', await readSeed('tls-rotator'));
    assert.ok(bus.isConnected());
  });
});

/**
 * Returns the certificate that the server currently presents. NATS sends its greeting in plaintext before TLS starts.
 */
async function fetchServerCertificate({ port }: NatsServer): Promise<string> {
  const socket = connectTcp(port, '127.0.0.1');
  await once(socket, 'data');
  const secured = connectTls({ socket, rejectUnauthorized: false });
  await once(secured, 'secureConnect');
  const { fingerprint256 } = secured.getPeerCertificate();
  secured.destroy();
  return fingerprint256;
}

test('the client sends nothing to a remote server without TLS', {
  skip: await skipWithout('nats'),
}, async () => {
  const { seed, publicKey } = createUserNkey();
  await using nats = await startTestNats({
    configText: `authorization { users: [{ nkey: ${publicKey} }] }`,
  });
  const options = { user: 'operator', nkeySeed: seed, name: 'test', logger: silentLogger } as const;
  await using localBus = await connectBus({ ...options, servers: nats.url });
  assert.ok(localBus.isConnected());
  // The same server, at an address that the client does not recognize as local.
  const nonLoopbackUrl = nats.url.replace('127.0.0.1', '0.0.0.0');
  await assert.rejects(connectBus({ ...options, servers: nonLoopbackUrl }), {
    code: 'bus_unavailable',
    message: /tls/iu,
  });
});
