import { execFileSync } from 'node:child_process';
import { openSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { ServiceProcess, Stack } from '@colonnade/embedded';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, runLoad } from '../measure.ts';
import { createArrivalTracker } from '../support/arrivals.ts';
import { connectAs } from '../support/bench-stack.ts';
import { NO_EVENT_RATE_LIMIT, postAsHost, startEventStack } from '../support/event-services.ts';
import { createInstanceStarter } from '../support/extra-instances.ts';
import { measureScaling } from './measure-scaling.ts';

const SUBJECTS = 50;

type Runners = { instances: ServiceProcess[]; request(subject: number): Promise<void> };

/** Measures a hook that does nothing, so that the cost is that of starting and recording it. */
export async function measureBusyHooks(options: BenchOptions): Promise<BenchRow[]> {
  await using resources = new AsyncDisposableStack();
  return await measureScaling(options, {
    ...(await startRunners(resources, 4, ':')),
    what: 'event hooks',
    callersPerInstance: 8,
  });
}

/** Measures a hook that waits, as one that calls another system does. It needs no quota. */
export async function measureWaitingHooks({ repeats, trialMs }: BenchOptions): Promise<BenchRow[]> {
  await using resources = new AsyncDisposableStack();
  const threeRunners = await startRunners(resources, 3, 'sleep 0.2');
  const singleRunner = await startRunners(resources, 1, 'sleep 0.2');
  const load = { concurrency: SUBJECTS, ms: trialMs };
  const { ours, floor } = await interleaveTrials(repeats, {
    ours: () => runLoad(load, threeRunners.request),
    floor: () => runLoad(load, singleRunner.request),
  });
  const row = { what: 'event hooks of 200 ms, 3 runners', unit: '/s', better: 'higher' } as const;
  return [
    withRatioGoal(
      { ...row, ours: ours.perSecond, floor: floor.perSecond, floorIs: 'one runner' },
      { atLeast: 2.4 },
    ),
  ];
}

/** The hook runs `command`, and then reports its event through a named pipe. The first runner leads. */
async function startRunners(
  resources: AsyncDisposableStack,
  count: number,
  command: string,
): Promise<Runners> {
  const { stack } = resources.use(await startEventStack(NO_EVENT_RATE_LIMIT));
  const arrivals = createArrivalTracker();
  const pipe = path.join(stack.dir, 'finished');
  execFileSync('mkfifo', [pipe]);
  const input = resources.adopt(new Socket({ fd: openSync(pipe, 'r+') }), (socket) => void socket.destroy());
  createInterface({ input }).on('line', arrivals.record);
  const script = `#!/bin/sh\n${command}\necho "$COLONNADE_EVENT_ID" > '${pipe}'\n`;
  await writeFile(path.join(stack.hooksDir, 'external-event', '10-report'), script, { mode: 0o755 });
  const type = 'order.placed';
  const shop = await createExchangeTestClient(stack).register('shop', { types: [{ type }] });
  return {
    instances: await replaceRunner(resources, stack, count),
    request: (subject) =>
      arrivals.roundTrip((id) => postAsHost(shop, '/events', { id, type, subject: `/${subject}` })),
  };
}

/** Replaces the stack's hook-runner with a leader and standbys, each with its own folder, as on several hosts. */
async function replaceRunner(
  resources: AsyncDisposableStack,
  stack: Stack,
  count: number,
): Promise<ServiceProcess[]> {
  await using provisioner = await connectAs(stack, 'provisioner');
  await provisioner.provisionStreams({ maxHookHistoryBytes: 2 ** 28 });
  const start = await createInstanceStarter(resources, stack.hooks);
  await stack.hooks.kill('SIGTERM');
  return await Array.fromAsync({ length: count }, (_, index) =>
    start({
      HOOKS_STATE_DIR: path.join(stack.dir, `hooks-${index}`),
      HOOKS_HISTORY_COPY: 'true',
      HOOKS_FAILOVER: index === 0 ? 'first' : 'standby',
      HOOKS_ON_STANDBYS: 'true',
    }),
  );
}
