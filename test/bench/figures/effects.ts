import { LIMITS } from '@colonnade/contracts';
import { fromPlain } from '@colonnade/value';
import type { BenchFigure, BenchRow } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import { startBenchStack } from '../support/bench-stack.ts';
import { getFillerMinionId, openBenchStore } from '../support/fill-store.ts';

const MINIONS = 100_000;
const GOAL_MS = 3000;

/** Times the reference check in a large estate, for one write that is rejected and one that passes for every minion. */
export const effectsFigure: BenchFigure = {
  name: 'effects',
  about: 'writes of a pillar that 100,000 minions refer to',
  async measure({ repeats }) {
    await using bench = await startBenchStack('sqlite');
    await bench.addMaster('m');
    await fillMinions(bench.storeLocation);
    const createPillar = (body: object) =>
      bench.api.call('POST', '/pillars', fromPlain({ tgt_type: 'root', ...body }));
    const dbRoute =
      (await createPillar({ name: 'db', value: { host: 'db.example' } })).headers.get('location') ?? '';
    await createPillar({ name: 'app', outline: { host: { '!ref': 'db:host' } } });
    const timeRequest = async (method: string, body: unknown, expectedStatus: number) => {
      const times: number[] = [];
      for (let round = 0; round <= repeats; round++) {
        const headers = { 'if-match': (await bench.api.call('GET', dbRoute)).headers.get('etag') ?? '' };
        const startMs = performance.now();
        const { status } = await bench.api.send(
          method,
          dbRoute,
          body === undefined ? undefined : fromPlain(body),
          headers,
        );
        if (status !== expectedStatus) throw new Error(`${method} returned status ${status}`);
        if (round > 0) times.push(performance.now() - startMs);
      }
      return computeSpread(times);
    };
    const refusedMs = await timeRequest('DELETE', undefined, 409);
    const passedMs = await timeRequest('PUT', { value: { host: 'other.example' } }, 200);
    const row = { unit: 'ms', better: 'lower' } satisfies Partial<BenchRow>;
    const goal = { text: `≤ ${GOAL_MS} ms`, met: refusedMs.median <= GOAL_MS };
    return [
      { ...row, what: 'refusing to delete a pillar that 100,000 minions refer to', ours: refusedMs, goal },
      { ...row, what: 'changing that pillar, checked for every minion', ours: passedMs },
    ];
  },
};

async function fillMinions(storeLocation: string): Promise<void> {
  await using store = await openBenchStore(storeLocation);
  for (let offset = 0; offset < MINIONS; offset += LIMITS.pageRows) {
    const mutations = Array.from({ length: LIMITS.pageRows }, (_, i) => {
      const record = {
        master: 'm',
        id: getFillerMinionId(offset + i),
        collections: [],
        registeredBy: 'bench',
      };
      return { kind: 'minion.put', expect: 'absent', record } as const;
    });
    await store.write({ mutations, events: [], by: 'bench', atMs: Date.now() });
  }
}
