// Runs `colonnade start` with each NATS server on a small disk of its own, breaks them, and leaves the repair to it.
import assert from 'node:assert/strict';
import { mkdir, readFile, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { parseEnv } from 'node:util';
import { startChild } from '@colonnade/embedded/servers';
import { getCliPath } from '@colonnade/test-support/bundles';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { fillDisk } from '@colonnade/test-support/faulty-host';
import { createHealthClient } from '@colonnade/test-support/health';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

const LONG_WAIT = { limitMs: 120_000, everyMs: 1000 };

describe('colonnade start', { skip: skipWithoutMount() }, () => {
  const resources = new AsyncDisposableStack();
  const fillers = { nats: '', exchange: '' };
  let dir: string;
  let env: NodeJS.ProcessEnv;
  let health: ReturnType<typeof createHealthClient>;
  let writes = 0;

  const read = (file: string) => readFile(path.join(dir, file), 'utf8');
  const listPids = async (server: keyof typeof fillers) =>
    Array.from(
      (await read(`data/${server}/nats.log`)).matchAll(/^\[(\d+)\].*Starting nats-server/gmu),
      ([, pid]) => Number(pid),
    );
  async function run(command: string): Promise<string> {
    const { code, stdout, stderr } = await runInProcess(command.split(' '), { cwd: dir, env });
    assert.equal(code, 0, stderr);
    return stdout;
  }
  const write = () => run(`pillar create key${writes++} --root --value 1`);
  const waitForDelivery = () =>
    waitFor(
      'the events',
      async () => JSON.parse(await run('subscription get billing --json')).waiting === writes,
      LONG_WAIT,
    );

  before(async () => {
    dir = resources.use(await tempDir('repair')).path;
    for (const server of ['nats', 'exchange'] as const) {
      const disk = resources.use(await mountSmallDisk(96)).path;
      fillers[server] = path.join(disk, 'filler');
      await mkdir(path.join(dir, 'data', server), { recursive: true, mode: 0o700 });
      await symlink(disk, path.join(dir, 'data', server, 'jetstream'));
    }
    const args = [getCliPath(), 'start', '--empty', '--port', '0', '--data', 'data'];
    resources.use(await startChild({ command: process.execPath, args, cwd: dir, logFile: `${dir}/log` }));
    await waitFor(
      'the start',
      async () => assert.match(await read('log'), /Ctrl-C stops/u) ?? true,
      LONG_WAIT,
    );
    env = { HOME: dir, ...parseEnv(await read('data/cli.env')) };
    health = createHealthClient(env.COLONNADE_URL ?? '', (await read('data/secrets/admin-token')).trim());
    await run('service create billing');
    await run('subscription set billing pillar.*');
    await write();
    await waitForDelivery();
  });
  after(() => resources.disposeAsync());

  test('names an exchange that stores nothing, and leaves it alone while its disk is full', async () => {
    await fillDisk(fillers.exchange);
    const problems = await waitFor(
      'the failing deliveries',
      async () => {
        const text = await health.fetchProblemText();
        if (/billing keep failing/u.test(text)) return text;
        await write();
        return undefined;
      },
      LONG_WAIT,
    );
    assert.match(problems, /exchange stores nothing.*disk is or was full/u);
    assert.doesNotMatch(problems, /delete its subscription|unexpected fault/u);
    assert.equal((await listPids('exchange')).length, 1);
  });

  test('restarts the exchange once it has room, and delivers every event', async () => {
    await rm(fillers.exchange);
    await waitForDelivery();
    await health.waitForFinding('restarted', /The exchange on \S+ was restarted.*refused writes/u);
    assert.deepEqual([(await listPids('nats')).length, (await listPids('exchange')).length], [1, 2]);
  });

  test('restarts a frozen NATS', async () => {
    process.kill((await listPids('nats'))[0] as number, 'SIGSTOP');
    await waitFor('the restart', async () => (await listPids('nats')).length === 2, LONG_WAIT);
    await waitFor('a write', async () => (await write()) !== undefined, LONG_WAIT);
    await health.waitForFinding('restarted', /NATS on \S+ was restarted.*stopped answering/u);
  });
});
