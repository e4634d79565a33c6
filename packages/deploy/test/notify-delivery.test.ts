import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net, { type AddressInfo } from 'node:net';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { findFreePort } from '@colonnade/embedded/servers';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createPublicCa } from '@colonnade/test-support/public-certificate';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { openFileStateStore, openInstallation, runWatcher, writeDeploymentFiles } from '../src/index.ts';
import { warnAboutJobCommandSyntax } from '../src/jobs/command-syntax.ts';
import { PORT_NAMES, resolvePorts } from '../src/parts.ts';
import { getExtraInstancePort } from '../src/placement.ts';
import { listMissingReferencedFiles } from '../src/referenced-files.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { toYaml } from '../src/text.ts';

const HOST = '127.0.0.1';
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

async function createFolder(t: TestContext) {
  const temp = await tempDir('notify');
  t.after(() => temp[Symbol.asyncDispose]());
  const notes: string[] = [];
  const caller = { version: '1', signal: t.signal, print: (text: string) => notes.push(text) };
  const open = (dir: string) =>
    openInstallation(path.join(dir, 'colonnade.yaml'), { ...caller, createSecrets: true });
  function write(text: string) {
    writePrivateFile(path.join(temp.path, 'colonnade.yaml'), text);
    return open(temp.path);
  }
  /** Returns the installed job of a host on which only the given parts listen. */
  async function install(config: object, openPorts: Record<string, number> = {}) {
    const ports: Record<string, number> = {};
    for (const name of Object.keys(PORT_NAMES)) ports[name] = openPorts[name] ?? (await findFreePort());
    const out = path.join(temp.path, 'out');
    writeDeploymentFiles(write(toYaml({ hosts: [HOST], ports, ...config })), out);
    const job = open(path.join(out, HOST, 'etc/colonnade/jobs/notify'));
    return () => runWatcher(job, openFileStateStore([job.dir]));
  }
  return { dir: temp.path, notes, write, install };
}

async function listen(t: TestContext, server: net.Server, port = 0): Promise<number> {
  await once(server.listen(port, HOST), 'listening');
  t.after(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test("the heartbeat and the command use the job's proxy and a company's CA", {
  skip: skipWithoutPrograms('openssl', 'curl'),
}, async (t) => {
  const folder = await createFolder(t);
  const ca = createPublicCa(path.join(folder.dir, 'ca'));
  const { chain: cert, key } = ca.issue('localhost,IP:127.0.0.2');
  const requests: string[] = [];
  const receiver = https.createServer({ cert, key }, ({ url = '' }, response) => {
    requests.push(url);
    response.writeHead(200, { connection: 'close' }).end();
  });
  const port = await listen(t, receiver);
  const proxy = http.createServer().on('connect', (_, client: net.Socket) => {
    const server = net.connect(port, HOST, () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
    for (const socket of [client, server]) socket.on('error', () => {});
    client.pipe(server).pipe(client);
  });
  // Only the proxy leads from this address to the receiver.
  const url = `https://127.0.0.2:${port}`;
  const proxySettings = { https_proxy: `http://${HOST}:${await listen(t, proxy)}`, no_proxy: 'a.example' };
  const command = `curl -fsS ${url}/curl && ${process.execPath} -e "fetch('${url}/node')"`;
  const settings = { notify: { ...proxySettings, SSL_CERT_FILE: 'files/notify/ca.crt' } };
  const config = {
    notify: { command: `unset CURL_CA_BUNDLE SSL_CERT_DIR; ${command}`, heartbeat: `${url}/ping` },
    settings,
  };
  const site = folder.write(toYaml({ hosts: [HOST], ...config }));
  assert.deepEqual(listMissingReferencedFiles(site), ['files/notify/ca.crt']);
  writePrivateFile(path.join(folder.dir, 'files/notify/ca.crt'), ca.root);
  await (await folder.install(config))();
  assert.deepEqual(requests, ['/curl', '/node', '/ping']);

  const notify = { ...config.notify, command: 'true' };
  const withoutCa = await folder.install({ notify, settings: { notify: proxySettings } });
  await assert.rejects(withoutCa(), /certificate is not trusted.*SSL_CERT_FILE/u);
  const withoutProxy = await folder.install({
    notify,
    settings: { notify: { https_proxy: 'me:hunter2@[' } },
  });
  await assert.rejects(withoutProxy(), /^(?!.*hunter2).*HTTPS_PROXY/u);
});

test('without pillar-api, a message says only what the ports prove about Salt', async (t) => {
  const folder = await createFolder(t);
  const listenAs = async (part: string) => [
    part,
    await listen(
      t,
      net.createServer((socket) => socket.end()),
    ),
  ];
  const parts = await Promise.all(['nats', 'redis', 'pillar-merger'].map(listenAs));
  for (const [count, expected] of [
    [0, /^Salt gets pillars: no\. NATS is unreachable\. Run "colonnade doctor"/u],
    [1, /^Salt gets pillars: no\. Redis is not running\. Run/u],
    [2, /^Salt gets pillars: no\. pillar-merger is not running\. Run/u],
    [3, /^Salt gets pillars: unknown\. pillar-api does not answer, but masters don't need it\. Run/u],
  ] as const) {
    const inbox = path.join(folder.dir, 'inbox');
    const check = await folder.install(
      { notify: `cat >${inbox}` },
      Object.fromEntries(parts.slice(0, count)),
    );
    await check();
    assert.match(readFileSync(inbox, 'utf8'), expected);
    rmSync(path.join(folder.dir, 'out'), { recursive: true });
  }
});

test('only the loss of the last merger is an outage, which gets a message without a new problem', async (t) => {
  const folder = await createFolder(t);
  const createServer = () => net.createServer((socket) => socket.end());
  const secondMerger = createServer();
  const firstPort = await waitFor('a free port for each merger', async () => {
    const port = await findFreePort();
    const ports = resolvePorts({ 'pillar-merger': port });
    await listen(t, secondMerger, getExtraInstancePort(ports, 'pillar-merger', 2));
    return port;
  });
  const check = await folder.install(
    { notify: 'cat >/dev/null', instances: { 'pillar-merger': 2 } },
    {
      nats: await listen(t, createServer()),
      redis: await listen(t, createServer()),
      'pillar-merger': firstPort,
    },
  );
  async function listAnswers(checkCount: number): Promise<string[]> {
    const answers: string[] = [];
    for (let index = 0; index < checkCount; index++)
      answers.push(...((await check())?.match(/(?<=^Salt gets pillars: )\w+/u) ?? []));
    return answers;
  }
  assert.deepEqual(await listAnswers(3), ['unknown', 'unknown']);
  await once(secondMerger.close(), 'close');
  assert.deepEqual(await listAnswers(7), ['no']);
});

test('deploy refuses what is no command, or is cut at #, but a restore only warns', async (t) => {
  const folder = await createFolder(t);
  const out = path.join(folder.dir, 'out');
  const rootKey = `root_key:\n  recovery: [${RECIPIENT}]\n  wrap: cat\n`;
  for (const [text, expected] of [
    ['notify: false', /notify.*remove "notify"/u],
    ['notify: Off', /notify.*remove "notify"/u],
    ['notify: true', /notify.*must be a command/u],
    ['notify: {command: "no"}', /notify.*remove "notify"/u],
    ['notify: https://chat.example/hunter2?a=1', /notify.*is a URL/u],
    ['notify: post hunter2 --channel #ops', /notify \(line 2\).*#/u],
    ['notify:\n  command: post "hunter2\n    in #ops"', /notify\.command \(line 4\).*#/u],
    [`backup:\n  to: [${RECIPIENT}]\n  send: scp $BACKUP b:a #hunter2`, /backup\.send \(line 4\)/u],
    [`${rootKey}  unwrap: open --pin #hunter2`, /root_key\.unwrap \(line 5\)/u],
    ['settings:\n  all:\n    KMS_ROOT_KEY_COMMAND: open #hunter2', /all\.KMS_ROOT_KEY_COMMAND/u],
  ] as const) {
    const site = folder.write(`hosts: [a]\n${text}\n`);
    assert.throws(() => writeDeploymentFiles(site, out), expected, text);
    warnAboutJobCommandSyntax(site);
    const warnings = folder.notes.splice(0).join('\n');
    assert.match(warnings, expected);
    assert.doesNotMatch(warnings, /hunter2/u);
  }
  for (const text of [
    'notify: "mail ops" # on call',
    "notify: >- # on call\n  post --channel '#ops'\n# the end",
    "notify: post --channel '#ops' --url https://chat.example/#a\n  # on call",
    'notify: # on call\n  command: mail ops\n  heartbeat: https://beat.example # ours',
    'notify: {command: mail ops} # on call',
    'notify: {command: true, heartbeat: "https://beat.example"}',
    'notify: offline-mailer',
  ])
    warnAboutJobCommandSyntax(folder.write(`hosts: [a] # ours\n${text}\n`));
  assert.deepEqual(folder.notes, []);
});
