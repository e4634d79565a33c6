import { randomUUID } from 'node:crypto';
import { BULK_MEDIA_TYPES, LIMITS, MERGE_OPTIONS, minionTarget, type Plan } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import type { Figure, Row } from '../figure.ts';
import { spreadOf } from '../measure.ts';
import { type BenchStack, startBenchStack } from '../parts/bench-stack.ts';
import { filledMinion, openFilled } from '../parts/fill.ts';

const [SMALL, LARGE] = [10_000, 100_000];
const DEEP = { [MERGE_OPTIONS]: { ntp: 'deep' } };
const GOAL_MS = 2000;
const GOAL_GROWTH = 12;

/** The plan of a repository that owns `base`. Each minion has its own layer of the pillar, so none shares a merge. */
export const plan: Figure = {
  name: 'plan',
  about: 'the plan of one changed value in base',
  async measure({ repeats }) {
    await using bench = await startBenchStack('sqlite');
    await bench.addMaster('m');
    for (const [name, value] of Object.entries({ ...DEEP, ntp: { pool: 'a' } }))
      await bench.api.call('POST', '/pillars', fromPlain({ tgt_type: 'root', name, value }));
    await bench.api.call('PUT', '/review', { enabled: true });
    const made = await bench.api.call(
      'POST',
      '/repositories',
      fromPlain({ id: 'main', owns: [{ kind: 'root' }] }),
    );
    const { clock } = made.value as { clock: bigint };
    const headers = { 'content-type': BULK_MEDIA_TYPES.json };
    const scope = { kind: 'env', id: 'base' };
    const pillars = Object.entries({ ...DEEP, ntp: { pool: 'b' } });
    const records = [
      { kind: 'head', records: pillars.length, repository: 'main', seen: Number(clock) },
      ...pillars.map(([name, form]) => ({ kind: 'pillar', scope, name, form, hidden: false })),
    ];
    const time = async (minions: number) => {
      const times: number[] = [];
      for (let round = 0; round <= repeats; round++) {
        const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
        const startMs = performance.now();
        const answer = await bench.api.stream('POST', '/estate-files/plan', { body, headers });
        const { effects } = (await answer.json()) as Plan;
        if (effects?.affected !== minions) throw new Error(`the plan reaches ${effects?.affected} minions`);
        if (round > 0) times.push(performance.now() - startMs);
      }
      return spreadOf(times);
    };
    await addMinions(bench, 0, SMALL);
    const small = await time(SMALL);
    await addMinions(bench, SMALL, LARGE);
    const large = await time(LARGE);
    const row = { unit: 'ms', better: 'lower' } satisfies Partial<Row>;
    const quick = { text: `≤ ${GOAL_MS} ms`, met: small.median <= GOAL_MS };
    const linear = {
      text: `≤ ${GOAL_GROWTH} × the row above`,
      met: large.median <= GOAL_GROWTH * small.median,
    };
    return [
      { ...row, what: 'planning a value of base for 10,000 minions', ours: small, goal: quick },
      { ...row, what: 'the same for 100,000 minions', ours: large, goal: linear },
    ];
  },
};

async function addMinions({ place }: BenchStack, from: number, to: number): Promise<void> {
  await using store = await openFilled(place);
  for (let at = from; at < to; at += LIMITS.pageRows) {
    const ids = Array.from({ length: LIMITS.pageRows }, (_, i) => filledMinion(at + i));
    const mutations = ids.flatMap((id): Mutation[] => {
      const own = { name: 'ntp', value: fromPlain({ source: id }), isSecret: false };
      return [
        {
          kind: 'minion.put',
          expect: 'absent',
          record: { master: 'm', id, collections: [], registeredBy: 'bench' },
        },
        { kind: 'pillar.create', record: { pid: randomUUID(), ...minionTarget(id, 'm'), ...own } },
      ];
    });
    await store.write({ mutations, events: [], by: 'bench', atMs: Date.now() });
  }
}
