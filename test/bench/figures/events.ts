import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { interleaveTrials, runLoad } from '../measure.ts';
import {
  createNatsSender,
  NO_EVENT_RATE_LIMIT,
  registerServiceRing,
  startBareQueues,
  startEventStack,
} from '../support/event-services.ts';

const CONCURRENCY = 128;

/** Measures the overhead of validating, storing and copying an event, compared with JetStream alone. */
export const eventsFigure: BenchFigure = {
  name: 'events',
  about:
    'events from one service to one subscriber over NATS, compared with a bare JetStream publisher and consumer',
  async measure({ repeats, trialMs }) {
    await using resources = new AsyncDisposableStack();
    const { stack } = resources.use(await startEventStack(NO_EVENT_RATE_LIMIT));
    const send = await createNatsSender(resources, await registerServiceRing(stack, 1));
    const sendBare = await createNatsSender(resources, await startBareQueues(resources, 1));
    const load = { concurrency: CONCURRENCY, ms: trialMs };
    const { ours, floor } = await interleaveTrials(repeats, {
      ours: () => runLoad(load, send),
      floor: () => runLoad(load, sendBare),
    });
    const row = {
      what: 'events, one service to one subscriber',
      unit: 'events/s',
      better: 'higher',
      note: 'with `EVENTS_PER_MINUTE` lifted',
    } as const;
    const floorIs = 'a bare JetStream work queue with the same sync setting';
    return [
      withRatioGoal({ ...row, ours: ours.perSecond, floor: floor.perSecond, floorIs }, { atLeast: 0.6 }),
    ];
  },
};
