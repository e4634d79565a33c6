import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer, get } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { findFreePort } from '@colonnade/test-support/free-port';
import { createTestCa, runTool } from '@colonnade/test-support/pki';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { inspectApiServer } from '../src/nodes/api-server.ts';
import { connectSsh } from '../src/ssh/connect.ts';
import type { SshTarget } from '../src/ssh/connection.ts';
import { parseKnownHosts } from '../src/ssh/known-hosts.ts';
import { connectOpenSsh } from '../src/ssh/openssh.ts';

const SSHD = '/usr/sbin/sshd';
const HOST = '127.0.0.1';
const skip = process.getuid?.() !== 0 || !existsSync(SSHD) ? 'needs root and sshd' : false;

describe('a node trusted through its host certificate authority', { skip }, () => {
  let dir: TempDir;
  let sshd: Child | undefined;
  let port: number;
  let tmp: string;
  const tmpBefore = process.env.TMPDIR;
  const file = (name: string) => path.join(dir.path, name);
  const text = (name: string) => readFile(file(name), 'utf8');
  before(async () => {
    dir = await tempDir('openssh');
    tmp = file('tmp');
    await mkdir(tmp);
    process.env.TMPDIR = tmp;
    for (const name of ['host', 'authority', 'other', 'user'])
      runTool('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', file(name));
    await mkdir('/run/sshd', { recursive: true });
    port = await findFreePort();
    await startCertifiedSshd();
  });
  after(async () => {
    await sshd?.stop();
    if (tmpBefore === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = tmpBefore;
    await dir?.[Symbol.asyncDispose]();
  });

  /** Issues a new host certificate and starts an sshd that presents it. */
  const startCertifiedSshd = async (
    args: readonly string[] = ['-n', HOST],
    presentsCert = true,
    forwarding = 'local',
  ) => {
    runTool('ssh-keygen', '-q', '-s', file('authority'), '-h', '-I', 'node', ...args, file('host.pub'));
    const lines = [
      `Port ${port}`,
      `ListenAddress ${HOST}`,
      `HostKey ${file('host')}`,
      ...(presentsCert ? [`HostCertificate ${file('host-cert.pub')}`] : []),
      `AuthorizedKeysFile ${file('user.pub')}`,
      'StrictModes no',
      'UsePAM no',
      'PidFile none',
      'PasswordAuthentication no',
      `SetEnv HOME=${file('home')}`,
      'PermitRootLogin prohibit-password',
      `AllowTcpForwarding ${forwarding}`,
      '',
    ];
    await writeFile(file('sshd_config'), lines.join('\n'));
    await sshd?.stop();
    const logFile = file('sshd.log');
    await writeFile(logFile, '');
    sshd = await startChild({ command: SSHD, args: ['-D', '-e', '-f', file('sshd_config')], logFile });
    await waitFor('sshd', async () => (await text('sshd.log')).includes('listening on'));
  };
  const readAuthorityLine = async (name = 'authority') =>
    `@cert-authority [${HOST}]:* ${await text(`${name}.pub`)}`;
  const buildTarget = async (pins?: string, key?: string): Promise<SshTarget> => ({
    host: HOST,
    port,
    user: 'root',
    privateKey: key ?? (await text('user')),
    knownHosts: parseKnownHosts(pins ?? (await readAuthorityLine())),
  });

  test('runs commands and forwards its local ports, and leaves no key or known_hosts on disk afterward', async () => {
    const server = createServer((_, response) => response.end('it is me')).listen(0, HOST);
    await once(server, 'listening');
    {
      await using ssh = await connectSsh(await buildTarget());
      assert.deepEqual(await readdir(path.join(tmp, (await readdir(tmp))[0] ?? '')), ['control']);
      const longInput = 'x'.repeat(300_000);
      const result = await ssh.run(
        `sh -c 'cat; echo "$1" >&2; exit 3' colonnade 'a '\\''b'\\'' c'`,
        longInput,
        5000,
      );
      assert.deepEqual(result, { code: 3, stdout: longInput, stderr: "a 'b' c\n" });
      const stream = await ssh.forward('127.0.0.1', (server.address() as AddressInfo).port);
      const request = get({ createConnection: () => stream as never, host: 'x', path: '/' });
      const [response] = await once(request, 'response');
      assert.equal(String(await response.toArray()), 'it is me');
      await assert.rejects(ssh.run('sleep 60', '', 200), { code: 'unavailable', message: /within 200 ms/u });
      assert.equal(await waitFor('the end', () => !ssh.isOpen()), true);
    }
    assert.deepEqual(await readdir(tmp), []);
    server.close();
  });

  test("checks the readiness of the node's own API server, and leaves no process behind", async () => {
    const cluster = createTestCa(dir.path, 'cluster');
    const issued = cluster.issue('apiserver', { names: ['DNS:kubernetes.default.svc'] });
    const server = createTlsServer({ cert: issued.cert, key: issued.key }, (_, response) =>
      response.end('ok'),
    );
    await once(server.listen(0, HOST), 'listening');
    const { port: serverPort } = server.address() as AddressInfo;
    await using ssh = await connectSsh(await buildTarget());
    const probe = {
      host: '127.0.0.1',
      port: serverPort,
      serverName: 'kubernetes.default.svc',
      ca: cluster.cert,
      authorization: undefined,
    };
    assert.equal((await inspectApiServer(ssh, probe)).ready, true);
    const { obstacle } = await inspectApiServer(ssh, { ...probe, serverName: 'elsewhere' });
    assert.match(obstacle?.message ?? '', /not for elsewhere .* but for DNS:kubernetes\.default\.svc/u);
    const untrusted = await inspectApiServer(ssh, { ...probe, ca: createTestCa(dir.path, 'other').cert });
    assert.equal(untrusted.obstacle?.reason, 'APIServerNotTrusted');
    const closed = await inspectApiServer(ssh, { ...probe, port: await findFreePort() });
    assert.deepEqual([closed.ready, closed.obstacle], [false, undefined]);
    assert.match(closed.probeError ?? '', /^127\.0\.0\.1:\d+: ./u);
    const listForwards = () =>
      runTool('ps', '--ppid', String(process.pid), '-o', 'args=').match(/ssh -F none .* -W /gu);
    await waitFor('the streams to end', () => listForwards() === null);
    server.close();
  });

  test('reports that sshd refuses forwarding', async () => {
    await startCertifiedSshd(undefined, true, 'no');
    await using ssh = await connectSsh(await buildTarget());
    const probe = { host: '127.0.0.1', port, serverName: 'node', ca: undefined, authorization: undefined };
    await waitFor(
      'the reason',
      async () => (await inspectApiServer(ssh, probe)).obstacle?.reason === 'ForwardingRefused',
    );
  });

  const refusals: readonly [string, readonly string[], boolean, () => Promise<string>, RegExp][] = [
    ['another authority', ['-n', HOST], true, () => readAuthorityLine('other'), /is refused/u],
    [
      'an expired one',
      ['-n', HOST, '-V', '20200101:20200102'],
      true,
      readAuthorityLine,
      /is refused: .*expired/u,
    ],
    ['one of another name', ['-n', 'elsewhere'], true, readAuthorityLine, /is refused: .*principal/u],
    ['none', ['-n', HOST], false, readAuthorityLine, /is refused: .*no matching host key type/u],
    [
      'a revoked key',
      ['-n', HOST],
      true,
      async () => `@revoked * ${await text('host.pub')}${await readAuthorityLine()}`,
      /is refused: .*revoked/iu,
    ],
    [
      'one of a revoked authority',
      ['-n', HOST],
      true,
      async () => `@revoked * ${await text('authority.pub')}${await readAuthorityLine()}`,
      /is refused: .*revoked/iu,
    ],
  ];
  for (const [description, args, presentsCert, pins, message] of refusals) {
    test(`is rejected when it presents ${description}`, async () => {
      await startCertifiedSshd(args, presentsCert);
      await assert.rejects(connectSsh(await buildTarget(await pins())), { code: 'forbidden', message });
      assert.deepEqual(await readdir(tmp), []);
    });
  }

  test('distinguishes a bad key from an unreachable node', async () => {
    await startCertifiedSshd();
    const wrongKey = await buildTarget(undefined, await text('other'));
    const invalidKey = await buildTarget(undefined, 'not a key');
    await assert.rejects(connectSsh(wrongKey), {
      code: 'unauthorized',
      message: /does not accept the key for root/u,
    });
    await assert.rejects(connectSsh(invalidKey), {
      code: 'unprocessable',
      message: /SSH key cannot be read/u,
    });
    await assert.rejects(connectOpenSsh(await buildTarget(), 'no-such-program'), {
      code: 'forbidden',
      message: /ssh was not found/u,
    });
    await sshd?.stop();
    await assert.rejects(connectSsh(await buildTarget()), {
      code: 'unavailable',
      message: /cannot be reached/u,
    });
    assert.deepEqual(await readdir(tmp), []);
  });

  const listSessions = () =>
    runTool('ps', '-A', '-o', 'ppid=,pid=')
      .split('\n')
      .map((line) => line.trim().split(/ +/u).map(Number))
      .flatMap(([parent, pid = 0]) => (parent === sshd?.pid ? [pid] : []));

  test('reports a dropped connection and discards it', async () => {
    await startCertifiedSshd();
    await using ssh = await connectSsh(await buildTarget());
    const running = ssh.run('sleep 60', '', 30_000);
    await waitFor('the session', () => listSessions().length > 0);
    for (const pid of listSessions()) process.kill(pid, 'SIGKILL');
    await assert.rejects(running, { code: 'unavailable', message: /connection was lost/u });
    await waitFor('it to be known', () => !ssh.isOpen());
    await assert.rejects(ssh.run('true', '', 5000), { code: 'unavailable' });
  });

  test('closes the connection when its owner exits, even by SIGKILL', async () => {
    const openssh = JSON.stringify(path.join(import.meta.dirname, '../src/ssh/openssh.ts'));
    const hosts = JSON.stringify(path.join(import.meta.dirname, '../src/ssh/known-hosts.ts'));
    const { knownHosts: _, ...rest } = await buildTarget();
    const script = `import { connectOpenSsh } from ${openssh}; import { parseKnownHosts } from ${hosts};
      const [rest, pins] = process.argv.slice(1);
      await connectOpenSsh({ ...JSON.parse(rest), knownHosts: parseKnownHosts(pins) });
      console.log('connected'); setInterval(() => {}, 1000);`;
    const args = [
      '--input-type=module-typescript',
      '-e',
      script,
      JSON.stringify(rest),
      await readAuthorityLine(),
    ];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    await once(child.stdout, 'data');
    assert.equal(listSessions().length, 1);
    child.kill('SIGKILL');
    await waitFor('its end', () => listSessions().length === 0);
  });
});
