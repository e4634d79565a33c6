import { setTimeout as delay } from 'node:timers/promises';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, runLoad } from '../measure.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';
import {
  createNatsSender,
  NO_EVENT_RATE_LIMIT,
  registerServiceRing,
  startEventStack,
} from '../support/event-services.ts';
import { startExtraInstances } from '../support/extra-instances.ts';
import { runPacedLoad } from '../support/paced-load.ts';

const SUBSCRIBERS = 100;
/** At this rate, events are not batched, so each pays its full cost. */
const PER_SECOND = 20;

export const eventCostsFigure: BenchFigure = {
  name: 'event-costs',
  about: 'the CPU time that idle subscribers cost, and how much a flood of events slows pillar writes',
  async measure(options) {
    return [...(await measureSubscribers(options)), await measureFlood(options)];
  },
};

async function measureSubscribers({ repeats, trialMs }: BenchOptions): Promise<BenchRow[]> {
  await using resources = new AsyncDisposableStack();
  const { ours, floor } = await interleaveTrials(repeats, {
    ours: await prepareCosts(resources, SUBSCRIBERS, trialMs),
    floor: await prepareCosts(resources, 1, trialMs),
  });
  const common = { unit: 'CPU ms', better: 'lower', floorIs: 'one subscriber' } as const;
  const buildRow = (what: string, cost: keyof typeof ours) =>
    withRatioGoal({ ...common, what, ours: ours[cost], floor: floor[cost] }, { atMost: 2 });
  return [
    buildRow(`an idle second, ${SUBSCRIBERS} subscribers`, 'idleMs'),
    buildRow(`an event that 1 of ${SUBSCRIBERS} subscribers wants`, 'eventMs'),
  ];
}

/** @returns a trial that measures the CPU time of the whole installation */
async function prepareCosts(
  resources: AsyncDisposableStack,
  subscribers: number,
  ms: number,
): Promise<() => Promise<{ idleMs: number; eventMs: number }>> {
  const { stack } = resources.use(await startEventStack());
  const send = await createNatsSender(resources, await registerServiceRing(stack, subscribers));
  const { nats, exchange, redis, kms, sink, hooks, api, mergers } = stack;
  const pids = [nats, exchange, redis, kms, sink, hooks, api, ...mergers].flatMap((part) => part?.pid ?? []);
  const readCpuUs = () => pids.reduce((sum, pid) => sum + readProcessCpuUs(pid), 0);
  const measureCpuMsPerSecond = async (work: () => Promise<unknown>) => {
    const before = readCpuUs();
    await work();
    return (readCpuUs() - before) / ms;
  };
  const publish = async () => {
    const { failures } = await runPacedLoad({ perSecond: PER_SECOND, ms }, () => send(0));
    if (failures.length > 0) throw failures[0];
  };
  return async () => {
    const idleMs = await measureCpuMsPerSecond(() => delay(ms));
    return { idleMs, eventMs: ((await measureCpuMsPerSecond(publish)) - idleMs) / PER_SECOND };
  };
}

/** @throws if a write is refused */
async function measureFlood({ repeats, trialMs: ms }: BenchOptions): Promise<BenchRow> {
  await using resources = new AsyncDisposableStack();
  const { stack, api } = resources.use(await startEventStack({ ...NO_EVENT_RATE_LIMIT, API_ROLE: 'api' }));
  await startExtraInstances(resources, stack.api, 1, { API_ROLE: 'events' });
  const send = await createNatsSender(resources, await registerServiceRing(stack, 4));
  let writeCount = 0;
  const write = () =>
    runLoad({ concurrency: 1, ms }, () =>
      createEstateWriter(api).pillar({ tgt_type: 'root' }, `p${writeCount++}`, 'a value'),
    );
  const { ours, floor } = await interleaveTrials(repeats, {
    ours: async () => (await Promise.all([write(), runLoad({ concurrency: 64, ms }, send)]))[0],
    floor: write,
  });
  return withRatioGoal(
    {
      what: 'a pillar write, while a separate process is flooded with events',
      unit: 'ms',
      better: 'lower',
      ours: ours.p50Ms,
      floor: floor.p50Ms,
      floorIs: 'the same write without events',
    },
    { atMost: 2 },
  );
}
