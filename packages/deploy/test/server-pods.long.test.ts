import assert from 'node:assert/strict';
import { cp, mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { findNatsFault } from '@colonnade/bus/restart-rule';
import { auditSubject, NATS_RESTART_BRAKE } from '@colonnade/contracts';
import { fillDisk } from '@colonnade/test-support/faulty-host';
import { findMongod } from '@colonnade/test-support/replica-set';
import { findTestServer } from '@colonnade/test-support/servers';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { waitFor } from '@colonnade/test-support/wait-for';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';
import { MongoClient } from 'mongodb';
import { buildInstanceFiles } from '../src/config/files.ts';
import { type Installation, listHostsRunningPart } from '../src/installation.ts';
import { getConfigDir, THIRD_PARTY_SERVERS } from '../src/parts.ts';
import { buildPartPod } from '../src/runtimes/kubernetes/pods.ts';
import { createPod, openLocalSite } from './local-pods.ts';

async function startPod(stack: AsyncDisposableStack, part: 'nats' | 'mongodb', size: string, disk?: string) {
  const site = await openLocalSite(stack, { size }, [part, 'natsMonitor', 'natsRoutes']);
  const host = String(listHostsRunningPart(site, part)[0]);
  const program = part === 'nats' ? (await findTestServer('nats')).path : await findMongod();
  const PATH = `${path.dirname(program)}:${process.env.PATH}`;
  const pod = await createPod(stack, part, 0, buildInstanceFiles(site, { part, host }), { PATH });
  if (disk !== undefined) {
    await rm(`${pod.root}/state/${part}`, { recursive: true });
    await symlink(disk, `${pod.root}/state/${part}`);
  }
  await pod.start();
  await pod.waitForLog(part === 'nats' ? 'Server is ready' : 'Waiting for connections', {
    limitMs: 120_000,
  });
  return { site, host, pod };
}

for (const size of ['small', 'standard']) {
  test(`the servers' pods run exactly the scripts that they have in the ${size} size`, async () => {
    await using stack = new AsyncDisposableStack();
    const site = await openLocalSite(stack, { size, exchange: true });
    for (const part of THIRD_PARTY_SERVERS) {
      const [host] = listHostsRunningPart(site, part);
      if (host === undefined) continue;
      const files = buildInstanceFiles(site, { part, host });
      const pod = JSON.stringify(buildPartPod(site, part));
      for (const script of ['alive', 'ready', 'stop'])
        assert.equal(pod.includes(`"${getConfigDir(part)}/${script}"`), script in files, `${part}/${script}`);
    }
  });
}

const connectAsProvisioner = (site: Installation, address: string) =>
  connect({
    servers: `${address}:${site.ports.nats}`,
    authenticator: nkeyAuthenticator(Buffer.from(site.secrets.nkey('provisioner').seed)),
    inboxPrefix: '_INBOX.provisioner',
    tls: { ca: site.secrets.get('ca.crt') },
  });

test('a MongoDB pod is ready only as a working member, or while its key is being renewed', async () => {
  await using stack = new AsyncDisposableStack();
  const { site, host, pod } = await startPod(stack, 'mongodb', 'small');
  await assert.rejects(pod.run('ready'), /neither the primary nor a secondary/u);
  const address = `${pod.address}:${site.ports.mongodb}`;
  await using client = new MongoClient(
    `mongodb://${address}/?directConnection=true&authSource=local&authMechanism=SCRAM-SHA-256`,
    {
      auth: { username: '__system', password: site.secrets.get('mongodb-members') },
      tls: true,
      ca: site.secrets.get('ca.crt'),
      servername: host,
    },
  );
  const admin = client.db('admin');
  // The parameters on the command line must not replace those in mongod.conf.
  const parameters = await admin.command({ getParameter: 1, enableLocalhostAuthBypass: 1 });
  assert.equal(parameters.enableLocalhostAuthBypass, false);
  await admin.command({ replSetInitiate: { _id: 'colonnade', members: [{ _id: 0, host: address }] } });
  await pod.waitUntilReady();
  await admin.command({ replSetStepDown: 600, secondaryCatchUpPeriodSecs: 1, force: true });
  await assert.rejects(pod.run('ready'), /neither the primary nor a secondary/u);
  await writeFile(`${pod.root}/config/mongodb/members.key`, 'renewed');
  await pod.run('ready');
  assert.doesNotMatch(await pod.log(), /TLS handshake|No SSL certificate/u);
  await pod.kill('SIGKILL');
  await assert.rejects(pod.run('ready'), /does not answer/u);
});

test('a NATS pod in a cluster enters lame duck mode before it stops', async () => {
  await using stack = new AsyncDisposableStack();
  const { pod } = await startPod(stack, 'nats', 'standard');
  await pod.run('stop');
  await pod.waitForLog('Entering lame duck mode', { limitMs: 120_000 });
});

test('a lone NATS pod is killed, because a graceful stop can drop an acknowledged record', async () => {
  await using stack = new AsyncDisposableStack();
  const { site, pod } = await startPod(stack, 'nats', 'small');
  await pod.kill('SIGTERM');
  const fetchHealth = () => fetch(`http://${pod.address}:${site.ports.natsMonitor}/healthz`);
  await waitFor('the server to exit', () => assert.rejects(fetchHealth).then(() => true));
  assert.doesNotMatch(await pod.log(), /Shutdown/u);
});

test("a NATS pod's liveness probe fails while it is frozen, until the brake engages", async () => {
  await using stack = new AsyncDisposableStack();
  const { pod } = await startPod(stack, 'nats', 'small');
  await pod.run('alive');
  const pid = Number(/^\[(\d+)\]/u.exec(await pod.log())?.[1]);
  process.kill(pid, 'SIGSTOP');
  await assert.rejects(pod.run('alive'), /has stopped answering/u);
  const restarts = `${pod.root}/config/nats/restarts`;
  await writeFile(restarts, `${Math.floor(Date.now() / 1000)}\n`.repeat(NATS_RESTART_BRAKE.restarts));
  await pod.run('alive');
  await pod.kill('SIGTERM');
  await writeFile(restarts, '');
  // A server that isn't listening yet is left to the startup probe.
  await waitFor('the port to close', () => pod.run('alive'));
});

test('a stream that failed to load needs a restart, but a stray folder or a full node does not', async () => {
  await using stack = new AsyncDisposableStack();
  const { site, pod } = await startPod(stack, 'nats', 'small');
  await using nats = await connectAsProvisioner(site, pod.address);
  await nats.request('$JS.API.STREAM.CREATE.AUDIT', JSON.stringify({ name: 'AUDIT' }));
  const store = `${pod.root}/state/nats`;
  const streams = `${store}/jetstream/COLONNADE/streams`;
  // A stream whose creation failed, and a copy that somebody has made.
  await mkdir(`${streams}/EMPTY`);
  await cp(`${streams}/AUDIT`, `${streams}/AUDIT.old`, { recursive: true });
  assert.equal(await findNatsFault(site.ports.natsMonitor, store), undefined);
  const probe = `${pod.root}/config/nats/alive`;
  await writeFile(probe, (await readFile(probe, 'utf8')).replaceAll('/dev/termination-log', '/dev/full'));
  await pod.run('alive');
  await cp(`${streams}/AUDIT`, `${streams}/EVENTS`, { recursive: true });
  assert.equal(await findNatsFault(site.ports.natsMonitor, store), 'refused_writes');
  await assert.rejects(pod.run('alive'), /EVENTS/u);
});

test("a NATS pod's liveness probe fails after a full disk, once it has room", {
  skip: skipWithoutMount(),
}, async () => {
  await using stack = new AsyncDisposableStack();
  const disk = stack.use(await mountSmallDisk(64)).path;
  const { site, pod } = await startPod(stack, 'nats', 'small', disk);
  await using nats = await connectAsProvisioner(site, pod.address);
  const subject = auditSubject('provisioner');
  await nats.request('$JS.API.STREAM.CREATE.AUDIT', JSON.stringify({ name: 'AUDIT', subjects: [subject] }));
  await fillDisk(`${disk}/filler`);
  await nats.request(subject, 'x'.repeat(100_000)).catch(() => {});
  await pod.run('alive');
  await rm(`${disk}/filler`);
  await assert.rejects(pod.run('alive'), /write error|not enabled/u);
  await pod.kill('SIGTERM');
  await pod.start();
  await waitFor(
    'the server',
    async () => (await fetch(`http://${pod.address}:${site.ports.natsMonitor}/healthz`)).ok,
  );
  await pod.run('alive');
  assert.match(await readFile(`${pod.root}/config/nats/restarts`, 'utf8'), /^\d+\n$/u);
});
