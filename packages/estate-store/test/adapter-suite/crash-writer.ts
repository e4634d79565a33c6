import type { EstateStore } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

/** Each lane is a concurrent write loop with its own pillars, so that batches share commits. */
export const LANES = [0, 1, 2] as const;

export const getLeftCounter = (lane: number) => ({ pid: `left${lane}`, pillarenv: `left${lane}` });
export const getRightCounter = (lane: number) => ({ pid: `right${lane}`, pillarenv: `right${lane}` });

/** The pid of the pillar that a lane creates in step i. */
export const stepPid = (lane: number, i: number) => `step-${lane}-${i}`;
export const stepEnv = (lane: number) => `steps${lane}`;

/** Creates the pillars that the writer uses as counters. Call it before the writer starts. */
export async function prepareLanes(store: EstateStore): Promise<void> {
  const mutations = LANES.flatMap((lane) => {
    const left = getLeftCounter(lane);
    const right = getRightCounter(lane);
    return [
      h.createPillar(left.pid, { ...left, value: 0n }),
      h.createPillar(right.pid, { ...right, value: 0n }),
    ];
  });
  await store.write(h.batch(mutations, [h.event({ lane: -1, i: 0 })]));
}

/**
 * The main loop of the process that gets killed. Each step of a lane changes two scopes, creates a pillar and adds an
 * event, all in one batch. Once the write is acknowledged, it prints `lane step tick`.
 */
export async function runSuiteWriter(store: EstateStore): Promise<never> {
  await Promise.all(LANES.map((lane) => runLane(store, lane)));
  throw new Error('lanes never end');
}

async function runLane(store: EstateStore, lane: number): Promise<never> {
  const left = await store.getPillar(getLeftCounter(lane).pid);
  for (let i = Number(left?.value) + 1; ; i++) {
    const step = h.createPillar(stepPid(lane, i), { pillarenv: stepEnv(lane), value: BigInt(i) });
    const mutations = [
      h.updatePillar(getLeftCounter(lane).pid, BigInt(i)),
      step,
      h.updatePillar(getRightCounter(lane).pid, BigInt(i)),
    ];
    const { clock } = await store.write(h.batch(mutations, [h.event({ lane, i })]));
    process.stdout.write(`${lane} ${i} ${clock.tick}\n`);
  }
}
