import type { Stack } from '@colonnade/embedded';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { startDeliverer } from '../../events/deliverers.ts';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, type LoadResult } from '../measure.ts';
import {
  createNatsSender,
  registerServiceRing,
  type SendEvent,
  startBareQueues,
  startEventStack,
} from '../support/event-services.ts';
import { runPacedLoad } from '../support/paced-load.ts';

const SERVICES = 100;
const QUIET_RATES = [6, 50];
const BUSY_RATE = 200;
const WARM_UP = { perSecond: BUSY_RATE, ms: 12_000 };

export const eventDelayFigure: BenchFigure = {
  name: 'event-delay',
  about: 'the delay of events over NATS at three rates, compared with bare JetStream and the last release',
  async measure(options) {
    await using resources = new AsyncDisposableStack();
    const send = await startInstallation(resources, REPO_ROOT);
    const sendBare = await createNatsSender(resources, await startBareQueues(resources, SERVICES));
    for (const sender of [sendBare, send]) await runPacedLoad(WARM_UP, sender);
    const rows: BenchRow[] = [];
    for (const perSecond of QUIET_RATES) {
      const row = await compareDelays(options, perSecond, send, sendBare);
      const floorIs = 'bare JetStream work queues with the same load and sync setting';
      rows.push(withRatioGoal({ ...row, floorIs }, { atMost: 5 }));
    }
    const sendToRelease = await startInstallation(resources, await installRelease(LAST_RELEASE));
    await runPacedLoad(WARM_UP, sendToRelease);
    const row = await compareDelays(options, BUSY_RATE, send, sendToRelease);
    return [...rows, withRatioGoal({ ...row, floorIs: "the last release's pillar-api" }, { atMost: 1 })];
  },
};

/** Starts an installation whose only pillar-api comes from `root`. */
async function startInstallation(resources: AsyncDisposableStack, root: string): Promise<SendEvent> {
  const { stack } = resources.use(await startEventStack());
  await stack.api.kill('SIGTERM');
  const replaced: Stack = { ...stack, api: resources.use(await startDeliverer(stack, {}, root)) };
  return await createNatsSender(resources, await registerServiceRing(replaced, SERVICES));
}

/** @throws if an event is refused or lost */
async function compareDelays(
  { repeats, trialMs: ms }: BenchOptions,
  perSecond: number,
  send: SendEvent,
  sendToBaseline: SendEvent,
) {
  const runTrial = async (sender: SendEvent): Promise<LoadResult> => {
    const { failures, ...result } = await runPacedLoad({ perSecond, ms }, sender);
    if (failures.length > 0) throw failures[0];
    return result;
  };
  const { ours, floor } = await interleaveTrials(repeats, {
    ours: () => runTrial(send),
    floor: () => runTrial(sendToBaseline),
  });
  return {
    what: `the median delay at ${perSecond} events a second, ${SERVICES} services`,
    unit: 'ms',
    better: 'lower',
    ours: ours.p50Ms,
    floor: floor.p50Ms,
    note: `99% within ${ours.p99Ms.median.toFixed(0)} ms, against ${floor.p99Ms.median.toFixed(0)} ms`,
  } as const;
}
