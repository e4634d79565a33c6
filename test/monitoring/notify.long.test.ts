import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readFile, rm, statfs, writeFile } from 'node:fs/promises';
import http from 'node:http';
import net, { type AddressInfo } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { createApiClient, startStack } from '@colonnade/embedded';
import { findFreePort, startChild } from '@colonnade/embedded/servers';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { createHealthClient } from '@colonnade/test-support/health';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { buildProxyFiles } from '../../packages/deploy/src/config/proxy.ts';
import { openInstallation } from '../../packages/deploy/src/index.ts';
import { JOB_HOST_FILE } from '../../packages/deploy/src/jobs/job.ts';
import { buildNotifySecrets, probePort } from '../../packages/deploy/src/notify/observe.ts';
import { getConfigDir, PORT_NAMES } from '../../packages/deploy/src/parts.ts';
import { toYaml } from '../../packages/deploy/src/text.ts';

const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };
const skip = skipWithoutPrograms('haproxy');

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const createDir = async () => resources.use(await tempDir('notify')).path;
const disk = skipWithoutMount() ? await createDir() : resources.use(await mountSmallDisk(64)).path;
const token = randomBytes(32).toString('hex');
const HEALTH_TOKEN_FILE = path.join(await createDir(), 'health-token');
await writeFile(HEALTH_TOKEN_FILE, token, { mode: 0o600 });
const stack = resources.use(await startStack({ dir: disk, env: { HEALTH_TOKEN_FILE }, report() {} }));
const health = createHealthClient(stack.api.url, stack.secrets.adminToken);

async function listen(server: net.Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => void server.close());
  return (server.address() as AddressInfo).port;
}

const requests: { url: string; type: string | undefined; body: string }[] = [];
const receiver = `http://127.0.0.1:${await listen(
  http.createServer(async (request, response) => {
    const { url = '', headers } = request;
    requests.push({ url, type: headers['content-type'], body: await text(request) });
    response.writeHead(url.includes('broken') ? 500 : 200, { connection: 'close' }).end();
  }),
)}`;
const countHeartbeats = () => requests.splice(0).filter(({ url }) => url === '/ping').length;

const ports: Record<string, number | string> = {};
for (const name of Object.keys(PORT_NAMES)) ports[name] = await findFreePort();
Object.assign(ports, { nats: new URL(stack.nats.url).port, 'pillar-api': new URL(stack.api.url).port });

/** Puts real proxies in front of the stack, and writes job folders that have only the watcher's secrets. */
async function deploy(hosts: string[]) {
  const dir = await createDir();
  const file = path.join(dir, 'colonnade.yaml');
  const inbox = path.join(dir, 'inbox');
  const command = `test ! -e ${dir}/broken && { cat; printf '\\0'; } >> ${inbox}`;
  const layout = toYaml({ hosts, ports });
  await writeFile(file, layout);
  const site = openInstallation(file, {
    version: '1',
    signal: new AbortController().signal,
    print() {},
    createSecrets: true,
  });
  site.secrets.put('health-token', token);

  async function startProxy(host: string) {
    const proxyDir = await createDir();
    for (const [name, content] of Object.entries(buildProxyFiles(site, host))) {
      const local = content.replaceAll(getConfigDir('proxy'), proxyDir).replaceAll('bind :', `bind ${host}:`);
      await writeFile(path.join(proxyDir, name), local);
    }
    const args = ['-db', '-f', path.join(proxyDir, 'haproxy.cfg')];
    const proxy = await startChild({ command: 'haproxy', args, logFile: path.join(proxyDir, 'log') });
    const stop = async () => {
      proxy.signal('SIGKILL');
      await proxy.exited;
    };
    resources.defer(stop);
    await waitFor('the proxy', async () => (await probePort(host, site.ports.proxy)) === 'open');
    return stop;
  }

  async function createJob(
    host: string,
    notify = toYaml({ notify: { command, heartbeat: `${receiver}/ping` } }),
  ) {
    const cwd = await createDir();
    const env = {
      PATH: process.env.PATH ?? '',
      HOME: cwd,
      STATE_DIRECTORY: path.join(disk, path.basename(cwd)),
      RUNTIME_DIRECTORY: path.join(cwd, 'run'),
    };
    for (const folder of [
      env.STATE_DIRECTORY,
      env.RUNTIME_DIRECTORY,
      `${cwd}/secrets`,
      `${cwd}/files/notify`,
    ])
      await mkdir(folder, { recursive: true });
    await writeFile(path.join(cwd, 'colonnade.yaml'), layout + notify);
    await writeFile(path.join(cwd, JOB_HOST_FILE), host);
    for (const [name, content] of Object.entries(buildNotifySecrets(site)))
      await writeFile(path.join(cwd, 'secrets', name), content);
    return { cwd, env, run: () => runInProcess(['deploy', 'notify'], { cwd, env }) };
  }

  /** Runs each job a number of times, and returns the messages since the last call. */
  async function check(count: number, ...jobs: Awaited<ReturnType<typeof createJob>>[]): Promise<string[]> {
    for (let index = 0; index < count; index++)
      for (const job of jobs) {
        const { code, stderr } = await job.run();
        assert.equal(code, 0, stderr);
      }
    const messages = (await readFile(inbox, 'utf8').catch(() => '')).split('\0').slice(0, -1);
    await rm(inbox, { force: true });
    return messages;
  }
  return { dir, site, startProxy, createJob, check };
}

function assertOne(messages: readonly string[], pattern: RegExp): void {
  assert.equal(messages.length, 1, messages.join('---\n'));
  assert.match(messages.join(), pattern);
}

const waitForProblems = (pattern: RegExp) =>
  waitFor(
    String(pattern),
    async () => {
      assert.match(await health.fetchProblemText(), pattern);
      return true;
    },
    LONG_WAIT,
  );

const HOST = '127.0.0.1';
const single = await deploy([HOST]);
const { check } = single;
if (!skip) await single.startProxy(HOST);

async function startJob() {
  await waitForProblems(/^$/u);
  const job = await single.createJob(HOST);
  assertOne(
    await check(1, job),
    /^Salt gets pillars: .*\n\nColonnade at https:\/\/127\.0\.0\.1:\d+: notifications are on\n/u,
  );
  countHeartbeats();
  return job;
}

test("the watcher's token reads only the health report and the metrics, and is audited like any other", {
  skip,
}, async () => {
  const job = await startJob();
  assert.deepEqual(await check(4, job), []);
  assert.equal(countHeartbeats(), 4);
  const watcher = createApiClient(stack.api.url, token);
  assert.equal((await watcher.send('GET', '/health')).status, 200);
  const metrics = await fetch(`${stack.api.url}/metrics`, { headers: { authorization: `Bearer ${token}` } });
  assert.match(await metrics.text(), /^colonnade_/mu);
  assert.equal((await createApiClient(stack.api.url, `${token}x`).send('GET', '/health')).status, 401);
  assert.equal((await watcher.send('DELETE', '/health/services/tls-rotator')).status, 401);
  for (const route of ['/pillars', '/tokens', '/whoami'])
    assert.equal((await watcher.send('GET', route)).status, 401, route);
  await waitFor('the last denial', async () => (await readFile(stack.auditLog, 'utf8')).includes('/whoami'));
  await waitFor('its record', async () =>
    (await readFile(stack.auditLog, 'utf8')).includes('system:watcher'),
  );
  await writeFile(path.join(job.cwd, 'secrets/health-token'), 'outdated');
  assertOne(await check(4, job), /refuses the watcher's token\. Run "colonnade deploy apply"/u);
});

test("a hook's output reaches neither the watcher nor its message", { skip }, async () => {
  const job = await startJob();
  const admin = createApiClient(stack.api.url, stack.secrets.adminToken);
  const hook = path.join(stack.hooksDir, 'policy-generation-started', '10-check');
  const generateWith = async (script: string, problems: RegExp) => {
    await writeFile(hook, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    await waitFor('a generation', async () => (await admin.send('POST', '/generations')).status < 300);
    await waitForProblems(problems);
  };
  await mkdir(path.dirname(hook), { recursive: true });
  await generateWith(
    'echo hunter2; exit 3',
    /^(?=.*10-check failed.*hunter2)(?=.*generation failed.*hunter2)/su,
  );
  const report = await createHealthClient(stack.api.url, token).fetchReport();
  const messages = await check(3, job);
  await generateWith('true', /^$/u);
  await rm(hook);
  assertOne(messages, /^(?=.*"colonnade hooks history --event policy-g)(?=.*"colonnade generation )/su);
  assert.doesNotMatch(messages.join(), /hunter2/u);
  assert.doesNotMatch(JSON.stringify(report), /hunter2/u);
});

test('NATS and pillar-api are each reported once, and hide no open problem', { skip }, async () => {
  const job = await startJob();
  await stack.hooks.kill('SIGKILL');
  await waitForProblems(/hook-runner does not answer/u);
  assertOne(await check(4, job), /1 new problem\n\nNow: hook-runner does not answer\..*start it/u);

  await stack.api.kill('SIGKILL');
  assertOne(
    await check(3, job),
    /1 new problem\n\nNow: pillar-api does not answer\..*\n\nStill open: hook-r/u,
  );
  await stack.api.restart();
  await waitForProblems(/^hook-runner does not answer.*$/u);
  await waitFor(
    'the proxy',
    async () =>
      (await check(1, job)).some((message) => {
        assert.match(message, /1 problem fixed\n\nFixed: pillar-api does not answer\n\nStill open: hook-r/u);
        return true;
      }),
    LONG_WAIT,
  );

  await stack.nats.kill('SIGKILL');
  await waitForProblems(/NATS is unreachable/u);
  assertOne(await check(4, job), /1 new problem\n\nNow: NATS is unreachable\..*\n\nStill open: hook-r/u);
  // pillar-api cannot start without NATS, so its absence is the same outage.
  await stack.api.kill('SIGKILL');
  assert.deepEqual(await check(3, job), []);
  await stack.nats.restart();
  await Promise.all([stack.api.restart(), stack.hooks.restart()]);
  await waitForProblems(/^$/u);
  assertOne(await check(5, job), /2 problems fixed\n\nFixed: hook-runner.*\nFixed: NATS is unreachable\n$/u);
});

test('a failed delivery is retried, and stops the heartbeat, whose URL is never printed', {
  skip,
}, async () => {
  const job = await single.createJob(HOST);
  await writeFile(path.join(single.dir, 'broken'), '');
  countHeartbeats();
  for (let attempt = 0; attempt < 12; attempt++) {
    const { code, stderr } = await job.run();
    assert.equal(code, 6);
    assert.match(stderr, attempt <= 10 ? /"notify" failed \(exit code 1\)/u : /keeps failing/u);
  }
  await rm(path.join(single.dir, 'broken'));
  for (let attempt = 12; attempt < 20; attempt++) await job.run();
  assert.equal(countHeartbeats(), 0);
  assertOne(await check(2, job), /notifications are on/u);
  assert.equal(countHeartbeats(), 2);

  for (const heartbeat of [
    `${receiver}/broken/hunter2`,
    `http://me:hunter2@${HOST}:${ports.redis}/hunter2`,
  ]) {
    const other = await single.createJob(HOST, toYaml({ notify: { command: 'true', heartbeat } }));
    const { code, stdout, stderr } = await other.run();
    assert.equal(code, 6);
    assert.match(stderr, /the heartbeat failed \((?:status 500|ECONNREFUSED)\)/u);
    assert.doesNotMatch(stdout + stderr, /hunter2/u);
  }
});

test('a rehearsal sends no message and no heartbeat', { skip }, async () => {
  const job = await single.createJob(HOST);
  const production = { places: ['a.example'], addresses: {} };
  await writeFile(path.join(job.cwd, 'secrets/.production'), JSON.stringify(production));
  countHeartbeats();
  assert.deepEqual(await check(1, job), []);
  assert.equal(countHeartbeats(), 0);
});

test("the manual's examples deliver the text", {
  skip: skipWithoutPrograms('haproxy', 's-nail', 'jq', 'curl'),
}, async () => {
  const page = await readFile(path.join(import.meta.dirname, '../../docs/operate/monitoring.md'), 'utf8');
  const [mail, ...webhooks] = Array.from(page.matchAll(/^```yaml\n(notify:.*?)^```$/gmsu), ([, yaml = '']) =>
    yaml.replace(/(?<=heartbeat: ).*/u, `${receiver}/ping`),
  );
  assert.equal(webhooks.length, 2);
  // The URL appears in the text, which gives the examples something to quote.
  const url = `url: "https://a.example/\\"\\\\$(id)"\n`;
  const summary = 'Colonnade at https://a.example/"\\$(id): notifications are on';
  for (const example of webhooks) {
    const job = await single.createJob(HOST, url + example);
    for (const [route, expectedCode] of [
      ['/broken', 6],
      ['/chat', 0],
    ] as const) {
      await writeFile(path.join(job.cwd, 'files/notify/curl.conf'), `url = "${receiver}${route}"\n`);
      await writeFile(path.join(job.cwd, 'files/notify/url'), `${receiver}${route}\n`);
      assert.equal((await job.run()).code, expectedCode);
    }
    const posts = requests.splice(0).filter((request) => request.url === '/chat');
    assert.deepEqual(
      posts.map(({ type, body }) => [type, JSON.parse(body).text.split('\n')[2]]),
      [['application/json', summary]],
    );
  }

  const lines: string[] = [];
  const smtpPort = await listen(
    net.createServer((socket) => {
      let isData = false;
      socket.write('220 ready\r\n');
      createInterface({ input: socket, crlfDelay: Number.POSITIVE_INFINITY }).on('line', (line) => {
        lines.push(line);
        isData = isData ? line !== '.' : line === 'DATA';
        if (line === 'QUIT') socket.end('221 bye\r\n');
        else if (line === 'DATA') socket.write('354 continue\r\n');
        else if (!isData) socket.write('250 ok\r\n');
      });
    }),
  );
  const job = await single.createJob(HOST, url + mail);
  // This `mail` ignores the machine's settings, so that nothing can leave it.
  const settings = [
    'v15-compat',
    `mta=smtp://${HOST}:${smtpPort}`,
    'smtp-auth=none',
    'from=a@a.example',
    'nosave',
  ];
  const script = `#!/bin/sh\nexec s-nail -:/ -S ${settings.join(' -S ')} "$@"\n`;
  await writeFile(path.join(job.cwd, 'mail'), script, { mode: 0o700 });
  Object.assign(job.env, { PATH: `${job.cwd}:${job.env.PATH}` });
  assert.equal((await job.run()).code, 0);
  for (const line of ['RCPT TO:<ops@example.org>', 'Subject: Colonnade', summary])
    assert.ok(lines.includes(line), `${line} in ${lines.join('\n')}`);
});

soakTest('one of three hosts sends, and the next takes over when it is lost', async (t) => {
  if (skip) return t.skip(skip);
  const hosts = ['127.0.0.2', '127.0.0.3', '127.0.0.4'] as const;
  const cluster = await deploy([...hosts]);
  const [stopFirst] = await Promise.all(hosts.map(cluster.startProxy));
  const first = await cluster.createJob(hosts[0]);
  const others = [await cluster.createJob(hosts[1]), await cluster.createJob(hosts[2])];
  await waitForProblems(/^$/u);
  countHeartbeats();
  assertOne(await cluster.check(1, ...others, first), /notifications are on/u);
  assert.equal(countHeartbeats(), 1);
  await stack.hooks.kill('SIGKILL');
  await waitForProblems(/hook-runner does not answer/u);
  assertOne(await cluster.check(3, ...others, first), /Now: hook-runner/u);

  await stopFirst?.();
  await stack.sink.kill('SIGKILL');
  await waitForProblems(/audit-sink does not answer/u);
  countHeartbeats();
  assertOne(
    await cluster.check(3, ...others),
    /1 new problem\n\nNow: audit-sink.*\n\nStill open: hook-runner/u,
  );
  assert.equal(countHeartbeats(), 3);

  // The first host never saw the second problem, so the host that reported it says that it is fixed.
  await Promise.all([cluster.startProxy(hosts[0]), stack.sink.restart()]);
  await waitForProblems(/^hook-runner does not answer.*$/u);
  assertOne(await cluster.check(3, first, ...others), /Fixed: audit-sink/u);
  await stack.hooks.restart();
  await waitForProblems(/^$/u);
  assertOne(await cluster.check(3, first, ...others), /Fixed: hook-runner/u);
});

test('a full disk is reported once, even across a reboot', { skip: skip || skipWithoutMount() }, async () => {
  const job = await startJob();
  const newcomer = await single.createJob(HOST);
  const filler = path.join(disk, 'filler');
  const { bavail, bsize } = await statfs(disk);
  await assert.rejects(writeFile(filler, Buffer.alloc((bavail + 1024) * bsize)), /ENOSPC/u);
  await waitForProblems(/The disk of .* has 0 MiB free/u);
  assertOne(await check(5, job), /Now: The disk of .* has 0 MiB free\. Free up space/u);
  await rm(path.join(job.env.RUNTIME_DIRECTORY, 'notify-state.json'));
  assert.deepEqual(await check(4, job), []);

  // A job that begins on a full disk has only its copy in memory. Without that too, it must stay quiet.
  assert.equal((await check(5, newcomer)).length, 2);
  await rm(newcomer.env.RUNTIME_DIRECTORY, { recursive: true });
  await rm(newcomer.env.STATE_DIRECTORY, { recursive: true });
  countHeartbeats();
  assert.match((await newcomer.run()).stderr, /cannot save what has been reported/u);
  assert.equal(countHeartbeats(), 0);

  await rm(filler);
  await stack.nats.restart();
  await waitForProblems(/^$/u);
  assertOne(await check(5, job), /problems? fixed\n\nFixed: The disk of/u);
});
