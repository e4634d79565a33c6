import { against, type Figure } from '../figure.ts';
import { drive, interleave } from '../measure.ts';
import {
  NO_RATE_LIMIT,
  overNats,
  registerRing,
  startBareQueues,
  startEventStack,
} from '../parts/event-services.ts';

const CONCURRENCY = 128;

/** Measures the overhead of validating, storing and copying an event, compared with JetStream alone. */
export const events: Figure = {
  name: 'events',
  about:
    'events from one service to one subscriber over NATS, compared with a bare JetStream publisher and consumer',
  async measure({ repeats, trialMs }) {
    await using resources = new AsyncDisposableStack();
    const { stack } = resources.use(await startEventStack(NO_RATE_LIMIT));
    const send = await overNats(resources, await registerRing(stack, 1));
    const sendBare = await overNats(resources, await startBareQueues(resources, 1));
    const load = { concurrency: CONCURRENCY, ms: trialMs };
    const { ours, floor } = await interleave(repeats, {
      ours: () => drive(load, send),
      floor: () => drive(load, sendBare),
    });
    const row = {
      what: 'events, one service to one subscriber',
      unit: 'events/s',
      better: 'higher',
      note: 'with `EVENTS_PER_MINUTE` lifted',
    } as const;
    const floorIs = 'a bare JetStream work queue with the same sync setting';
    const reason = 'pillar-api checks each event, two servers store it, and hook-runner reads it too';
    return [
      against({ ...row, ours: ours.perSecond, floor: floor.perSecond, floorIs, reason }, { atLeast: 0.6 }),
    ];
  },
};
