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
const RATES = [6, 50];
const WARM_UP = { perSecond: 200, ms: 12_000 };

export const eventDelayFigure: BenchFigure = {
  name: 'event-delay',
  about: 'the delay of events over NATS at two rates, compared with bare JetStream',
  async measure(options) {
    await using resources = new AsyncDisposableStack();
    const { stack } = resources.use(await startEventStack());
    const send = await createNatsSender(resources, await registerServiceRing(stack, SERVICES));
    const sendBare = await createNatsSender(resources, await startBareQueues(resources, SERVICES));
    for (const sender of [sendBare, send]) await runPacedLoad(WARM_UP, sender);
    const rows: BenchRow[] = [];
    for (const perSecond of RATES) {
      const row = await compareDelays(options, perSecond, send, sendBare);
      const floorIs = 'bare JetStream work queues with the same load and sync setting';
      rows.push(withRatioGoal({ ...row, floorIs }, { atMost: 5 }));
    }
    return rows;
  },
};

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
