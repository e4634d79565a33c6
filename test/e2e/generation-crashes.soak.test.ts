import assert from 'node:assert/strict';
import { access, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { bridgeRefreshKey } from '@colonnade/contracts';
import { type ServiceProcess, startService } from '@colonnade/embedded';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';

const MASTER = 'east';
const MINIONS = ['web-1', 'db-1'];
/** An extra minion, which a hook refuses when a test needs the generation to fail. */
const REFUSED = 'refused-1';
const LONG_WAIT = { limitMs: 60_000, everyMs: 50 };

/** The steps of a generation at which the test's hooks run. The runner does its own work between them. */
const STEPS = [
  'policy-generation-pre-start',
  'policy-generation-started',
  'policy-generation-node-ready',
  'policy-generation-node-finished',
  'policy-generation-finished',
  'policy-generation-failed',
] as const;
const VICTIMS = ['leader', 'mergers', 'nats'] as const;

describe('a generation interrupted at each step', { timeout: 1_200_000 }, () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let estate: ReturnType<typeof createEstateWriter>;
  let runners: ServiceProcess[];
  let redis: Redis;
  let pid: string;
  let watcher: { violations: string[]; stop(): Promise<void> };
  /** Every value that the pillar has had or is about to have. */
  const values: string[] = [];

  before(async () => {
    const env = { GENERATION_DEBOUNCE_MS: '20', HOOKS_GRACE_MS: '50' };
    world = resources.use(await startTestStack({ mergers: 2, env }));
    estate = createEstateWriter(world.api);
    const { stack } = world;
    const second = await startService({
      name: 'hook-runner',
      portVariable: 'OPS_PORT',
      logFile: path.join(stack.dir, 'logs', 'hook-runner-2.log'),
      env: {
        ...env,
        NATS_URL: stack.nats.url,
        NATS_NKEY_SEED_FILE: stack.secrets.busNkeyFiles['hook-runner'],
        HOOKS_DIR: stack.hooksDir,
        HOOKS_STATE_DIR: path.join(stack.dir, 'hooks'),
        OPS_HOST: '127.0.0.1',
        OPS_PORT: '0',
      },
    });
    runners = [stack.hooks, resources.use(second)];
    const { host, port, adminUser: username, adminPassword: password } = stack.redis;
    redis = new Redis({ host, port, username, password, protocol: 2, disableClientInfo: true });
    resources.defer(() => redis.disconnect());
    await world.addMaster(MASTER);
    for (const minion of [...MINIONS, REFUSED]) await estate.minion(MASTER, minion, []);
    values.push('value 0');
    ({ pid } = await estate.pillar({ tgt_type: 'root' }, 'motd', 'value 0'));
    await waitUntilApplied('value 0');
    watcher = watchInvariants();
  });
  after(async () => {
    await watcher?.stop();
    await resources.disposeAsync();
  });

  const getRulesDir = (minion: string, folder = 'rules') =>
    path.join(world.stack.dir, 'hooks', 'share', MASTER, minion, folder);
  const readMotd = async (minion: string): Promise<string | undefined> => {
    const text = await readFile(path.join(getRulesDir(minion), 'pillar.json'), 'utf8').catch(() => undefined);
    return text === undefined ? undefined : (JSON.parse(text) as { motd?: string }).motd;
  };
  const waitUntilApplied = (value: string) =>
    waitFor(
      `${value} to be in force`,
      async () => (await Promise.all(MINIONS.map(readMotd))).every((motd) => motd === value),
      LONG_WAIT,
    );
  const isLeader = async ({ url }: ServiceProcess) => {
    const text = await fetch(`${url}/metrics`).then(
      (response) => response.text(),
      () => '',
    );
    return /^colonnade_hook_runner_leads(?:\{[^}]*\})? 1$/mu.test(text);
  };
  const waitForLeader = () =>
    waitFor(
      'a leader',
      async () => {
        for (const runner of runners) if (await isLeader(runner)) return runner;
        return undefined;
      },
      LONG_WAIT,
    );

  /** Continuously checks that no minion has a partial or unknown policy, and that there is at most one leader. */
  function watchInvariants() {
    const violations: string[] = [];
    const stopping = new AbortController();
    const running = (async () => {
      while (!stopping.signal.aborted) {
        for (const minion of MINIONS) {
          const motd = await readMotd(minion).catch((error: Error) => `unreadable: ${error.message}`);
          if (motd !== undefined && !values.includes(motd)) violations.push(`${minion} has ${motd}`);
        }
        // The runners are queried one at a time, so check the first one again to rule out a handover in between.
        const [first, second] = runners as [ServiceProcess, ServiceProcess];
        if ((await isLeader(first)) && (await isLeader(second)) && (await isLeader(first)))
          violations.push('two lead');
        await sleep(100);
      }
    })();
    return {
      violations,
      async stop() {
        stopping.abort();
        await running;
      },
    };
  }

  /** Returns the minions that the master was told to refresh after the stream entry `since`. */
  const listRefreshedMinions = async (since: string) => {
    const entries = await redis.xrange(bridgeRefreshKey(MASTER), `(${since}`, '+');
    return new Set(
      entries.flatMap(([, [, data]]) => (JSON.parse(data ?? '{}') as { minions: string[] }).minions),
    );
  };
  const readLastEntryId = async () =>
    (await redis.xrevrange(bridgeRefreshKey(MASTER), '+', '-', 'COUNT', 1))[0]?.[0] ?? '0-0';

  /** Waits until pillar-api can reach NATS and no generation or refresh from an earlier test is running. */
  const waitUntilSettled = () =>
    waitFor(
      'the earlier generations and their refreshes',
      async () => {
        if (!(await areGenerationsIdle(world.api))) return false;
        const lists = await readdir(path.join(world.stack.dir, 'hooks', 'refresh'));
        return lists.every((name) => name.endsWith('.new'));
      },
      LONG_WAIT,
    );

  const killVictim = async (victim: (typeof VICTIMS)[number]) => {
    const { nats, mergers } = world.stack;
    if (victim === 'leader') {
      const killedLeader = await waitForLeader();
      await killedLeader.kill('SIGKILL');
      return () => killedLeader.restart();
    }
    const parts = victim === 'nats' ? [nats] : mergers;
    for (const part of parts) await part.kill('SIGKILL');
    return async () => {
      for (const part of parts) await part.restart();
    };
  };

  for (const step of STEPS) {
    for (const victim of VICTIMS) {
      test(`at ${step}, ${victim} killed`, async () => {
        await waitUntilSettled();
        // Leave these files in place, because a hook may still look for them after the test.
        const reachedFile = path.join(world.stack.dir, `reached-${step}-${victim}`);
        const resumeFile = path.join(world.stack.dir, `go-${step}-${victim}`);
        const hook = path.join(world.stack.hooksDir, step, '05-hold');
        const script = `#!/bin/sh\n# HOOK_KILL_TIMEOUT = 60 s\n: > ${reachedFile}\nwhile [ ! -e ${resumeFile} ]; do sleep 0.02; done\n`;
        await mkdir(path.dirname(hook), { recursive: true });
        await writeFile(hook, script, { mode: 0o755 });
        const refusingHook = path.join(world.stack.hooksDir, 'policy-generation-node-ready', '04-refuse');
        if (step === 'policy-generation-failed') {
          const text = `#!/bin/sh\n[ "$RUDDER_NODE_ID" != ${REFUSED} ]\n`;
          await writeFile(refusingHook, text, { mode: 0o755 });
        }
        const since = await readLastEntryId();
        const value = `value ${values.length}`;
        values.push(value);
        await estate.update(pid, value);
        await waitFor(
          'the step',
          () =>
            access(reachedFile).then(
              () => true,
              () => false,
            ),
          LONG_WAIT,
        );
        const restart = await killVictim(victim);
        await writeFile(resumeFile, '');
        await restart();
        await waitUntilApplied(value);
        await waitFor(
          'the refresh of all',
          async () => {
            const minions = await listRefreshedMinions(since);
            return MINIONS.every((minion) => minions.has(minion));
          },
          LONG_WAIT,
        );
        for (const minion of MINIONS) await assert.rejects(stat(getRulesDir(minion, 'rules.new')), /ENOENT/u);
        await Promise.all([hook, refusingHook].map((file) => rm(file, { force: true })));
        assert.deepEqual(watcher.violations, []);
      });
    }
  }

  test('a suspended leader keeps the lead, and no other runner writes', async () => {
    await waitUntilSettled();
    const stopped = await waitForLeader();
    await using _resume = { [Symbol.asyncDispose]: () => stopped.kill('SIGCONT') };
    await stopped.kill('SIGSTOP');
    const value = `value ${values.length}`;
    values.push(value);
    await estate.update(pid, value);
    const other = runners.find((runner) => runner !== stopped) as ServiceProcess;
    // The other runner checks four times a second.
    for (let i = 0; i < 20; i++) {
      assert.equal(await isLeader(other), false);
      await sleep(50);
    }
    for (const minion of MINIONS) assert.notEqual(await readMotd(minion), value);
    await stopped.kill('SIGCONT');
    await waitUntilApplied(value);
    assert.deepEqual(watcher.violations, []);
  });
});
