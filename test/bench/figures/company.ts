import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import {
  createHttpSender,
  createNatsSender,
  registerServiceRing,
  type SendEvent,
  startBareQueues,
  startEventStack,
} from '../support/event-services.ts';
import { runPacedLoad } from '../support/paced-load.ts';

const SERVICES = 100;
const PER_SECOND = 200;
const GOAL_MS = 250;
const LARGE_MS = 600_000;
const WARM_UP = { perSecond: PER_SECOND / 2, ms: 10_000 };

type Result = Awaited<ReturnType<typeof runPacedLoad>>;

/** Measures a steady load under the default settings, from each publish until its subscriber has the event. */
export const companyFigure: BenchFigure = {
  name: 'company',
  about: '100 services that exchange 200 events a second over NATS and HTTP, compared with bare JetStream',
  async measure(options) {
    const baseline = await runSteadyLoad({ ...options, large: false }, async (resources) =>
      createNatsSender(resources, await startBareQueues(resources, SERVICES)),
    );
    if (baseline.failures.length > 0) throw baseline.failures[0];
    const rows: BenchRow[] = [];
    for (const [name, connect] of Object.entries({ NATS: createNatsSender, HTTP: createHttpSender })) {
      const start = async (resources: AsyncDisposableStack) =>
        connect(resources, await registerServiceRing(resources.use(await startEventStack()).stack, SERVICES));
      rows.push(
        ...(await tryMeasure(name, options, async () =>
          buildRows(name, await runSteadyLoad(options, start), baseline),
        )),
      );
    }
    return rows;
  },
};

async function runSteadyLoad(
  { large, repeats, trialMs, report }: BenchOptions,
  start: (resources: AsyncDisposableStack) => Promise<SendEvent>,
): Promise<Result> {
  await using resources = new AsyncDisposableStack();
  const send = await start(resources);
  await runPacedLoad(WARM_UP, send);
  const result = await runPacedLoad(
    { perSecond: PER_SECOND, ms: large ? LARGE_MS : 3 * repeats * trialMs },
    send,
  );
  report(`99% within ${result.p99Ms.toFixed(0)} ms; ${describeLoad(result)}`);
  return result;
}

function describeLoad({ perSecond, failures }: Result): string {
  const example = failures.length > 0 ? ` (${failures[0]})` : '';
  return `${perSecond.toFixed(0)} arrived a second, and ${failures.length} were refused or lost${example}`;
}

function buildRows(name: string, ours: Result, baseline: Result): BenchRow[] {
  const buildRow = (label: string, percentile: 'p50Ms' | 'p99Ms'): BenchRow => ({
    what: `${SERVICES} services over ${name}, ${label}`,
    unit: 'ms',
    better: 'lower',
    ours: computeSpread([ours[percentile]]),
    floor: computeSpread([baseline[percentile]]),
    floorIs: 'bare JetStream work queues with the same load and sync setting',
    note: describeLoad(ours),
  });
  const goal = {
    text: `≤ ${GOAL_MS} ms, none refused`,
    met: ours.p99Ms <= GOAL_MS && ours.failures.length === 0,
  };
  return [buildRow('median', 'p50Ms'), { ...buildRow('p99', 'p99Ms'), goal }];
}
