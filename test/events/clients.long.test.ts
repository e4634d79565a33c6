import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { openShell } from '@colonnade/test-support/cli/shell';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient, type EnrolledHost } from '@colonnade/test-support/exchange-client';
import { buildGo, skipWithoutGo } from '@colonnade/test-support/go';
import { ensureVenv } from '@colonnade/test-support/python';
import { soakTest } from '@colonnade/test-support/soak-test';
import { startTestStack } from '@colonnade/test-support/stack';
import { runPageExamples } from '@colonnade/test-support/transcript';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';

const run = promisify(execFile);
const resolveLocal = (file: string) => path.join(import.meta.dirname, file);
const skip = skipWithoutGo();
const python = await ensureVenv('events', ['nats-py==2.17.0', 'cloudevents==2.2.0']);
const world = await startTestStack({
  exchangePort: 0,
  env: { DELIVERY_ATTEMPTS_S: Array(30).fill(4).join(), RELAY_LEASE_MS: '4000', EVENTS_PER_MINUTE: '100000' },
});
after(() => world[Symbol.asyncDispose]());
const { stack } = world;
const exchange = stack.exchange ?? assert.fail();
const { admin, register } = createExchangeTestClient(stack);
const types = [{ type: 'order.placed' }];

const page = await readFile(resolveLocal('../../docs/automation/events.md'), 'utf8');
const extractCode = (language: string) =>
  Array.from(page.matchAll(new RegExp(`^\`{3}${language}\n(.*?)^\`{3}$`, 'gmsu')), ([, block]) => block).join(
    '\n',
  );
const CLI = getCliPath();

/** Builds one source file against the examples' modules. */
async function buildExample(name: string, source?: string): Promise<string> {
  const dir = path.join(stack.dir, name);
  await cp(resolveLocal('examples/orders'), dir, { recursive: true });
  await writeFile(`${dir}/main.go`, source ?? (await readFile(`${dir}/${name}/main.go`)));
  return await buildGo(dir);
}

test('the commands in docs/automation/events.md print what the page shows', async () => {
  await using cli = await createBundledCli(getStackEnv(world));
  await openShell(cli);
  await runPageExamples('automation/events.md', { cwd: stack.dir, env: cli.env });
});

test('each program in docs/automation/events.md receives what it published', { skip }, async () => {
  const imports =
    '"context"; "fmt"; "os"; "time"; "github.com/nats-io/nats.go"; "github.com/nats-io/nats.go/jetstream"';
  const go = `package main; import (${imports}); func main() { ctx := context.Background(); ${extractCode('go')} }`;
  const env = { EXCHANGE: exchange.url, KEY: (await readFile(`${stack.dir}/shop/key`, 'utf8')).trim() };
  for (const [id, command, ...args] of [
    ['js', process.execPath, '--input-type=module', '-e', extractCode('js')],
    ['python', python, '-c', extractCode('python')],
    ['go', await buildExample('page', go)],
  ] as const)
    assert.match(
      JSON.parse((await run(command, args, { env, cwd: resolveLocal('.') })).stdout).id,
      new RegExp(`^${id}-`, 'u'),
    );
});

soakTest('the official SDKs for Python and Go publish in each of their modes', async (t) => {
  if (skip) return t.skip(skip);
  const program = await buildGo(resolveLocal('sdk/go-sdk'));
  const host = await register('sdk', { types, subscription: { events: ['sdk:*'] } });
  const env = { EVENTS_URL: `${stack.api.url}/events`, TOKEN: host.token };
  await run(python, [resolveLocal('sdk/publish.py')], { env });
  await run(program, { env });
  for (const { id, region, data } of await host.receive(5))
    assert.deepEqual([region, data], ['west', { total: 42 }], id);
});

soakTest('the example programs lose nothing when servers and subscribers are killed', async (t) => {
  if (skip) return t.skip(skip);
  const programs = {
    node: [process.execPath, resolveLocal('examples/orders.mjs')],
    python: [python, resolveLocal('examples/orders.py')],
    go: [await buildExample('publish')],
  };
  const goReceiver = [await buildExample('receive')];
  const start = (
    [command = '', ...args]: readonly string[],
    { id, key }: EnrolledHost,
    seen?: Set<string>,
  ) => {
    const child = spawn(command, args, {
      env: { EXCHANGE: exchange.url, SERVICE: id, KEY: key },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    createInterface(child.stdout).on('line', (line) => seen?.add(line));
    t.after(() => void child.kill('SIGKILL'));
    return child;
  };
  const subscription = { events: Object.keys(programs).map((name) => `${name}:*`) };
  const clients = await Promise.all(
    Object.entries(programs).map(async ([name, program]) => {
      const host = await register(name, { types, subscription });
      const seen = new Set<string>();
      const receiver = name === 'go' ? goReceiver : program;
      return { program, receiver, host, seen, reader: start(receiver, host, seen) };
    }),
  );
  const killReaders = async () => {
    for (const client of clients) {
      client.reader.kill('SIGKILL');
      client.reader = start(client.receiver, client.host, client.seen);
    }
  };
  const faults = [exchange, stack.nats, stack.api].map(
    (server) => () => server.kill('SIGKILL').then(server.restart),
  );
  const sentIds: string[] = [];
  for (const [round, fault] of [...faults, killReaders].entries()) {
    const before = sentIds.length;
    const publishers = clients.map(({ program, host }) => {
      const ids = Array.from({ length: 150 }, (_, i) => `${host.id}-${round}-${i}`);
      sentIds.push(...ids);
      return start([...program, ...ids], host);
    });
    await eventually('events under way', () => clients.some(({ seen }) => seen.size > before));
    await fault();
    await eventually(`the publishers of round ${round}`, () =>
      publishers.every(({ exitCode }) => exitCode === 0),
    );
    for (const { host, seen } of clients)
      await eventually(`round ${round} at ${host.id}`, () => {
        assert.equal(sentIds.filter((id) => !seen.has(id)).length, 0);
        return true;
      });
  }
  for (const { host } of clients) await admin(`DELETE /services/${host.id}`, undefined, { 'if-match': '*' });
});

test('an exchange that lost its disk is refilled, and expired events are reported as a gap', async (t) => {
  const host = await register('late', { types, subscription: { events: ['late:*'] } });
  const publish = async (id: string) =>
    assert.equal((await host.call('POST /events', { id, type: 'order.placed' })).status, 201);
  await publish('expired');
  await publish('before');
  await eventually(
    'both in the inbox',
    async () => (await admin('GET /services/late/subscription')).waiting === 2,
  );
  await exchange.kill('SIGKILL');
  await publish('meanwhile');
  assert.equal((await host.call('POST /events/next')).status, 503);
  await eventually('readiness without the exchange', async () => (await admin('GET /readyz')).status === 200);
  assert.match((await admin('GET /health')).text, /The exchange is unreachable/u);
  await assert.rejects(
    run(process.execPath, [CLI, 'status', '--json'], { env: { ...getStackEnv(world), HOME: stack.dir } }),
    { code: 8, stdout: /the exchange is down/u },
  );
  const authenticator = nkeyAuthenticator(Buffer.from(stack.secrets.busNkeys.provisioner.seed));
  const nats = await connect({ servers: stack.nats.url, authenticator, inboxPrefix: '_INBOX.provisioner' });
  t.after(() => nats.close());
  const { state } = await (await jetstreamManager(nats, { checkAPI: false })).streams.update(
    'EVENTS_EXTERNAL',
    {
      max_msgs: 2,
      discard: 'old',
    },
  );
  assert.equal(state.messages, 2);
  await rm(path.join(stack.dir, 'exchange', 'jetstream'), { recursive: true });
  await exchange.restart();
  const [gap, ...rest] = await host.receive(3);
  assert.deepEqual(
    [gap?.type, gap?.data?.missed_at_most],
    ['colonnade.subscription.gap.v1', 1],
    JSON.stringify([gap, ...rest]),
  );
  assert.deepEqual(
    rest.map(({ id }) => id),
    ['before', 'meanwhile'],
  );
});
