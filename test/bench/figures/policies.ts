import { createEstateWriter } from '@colonnade/test-support/stack';
import type { BenchFigure } from '../figure.ts';
import { interleaveTrials, runLoad } from '../measure.ts';
import { fillBenchEstate, requestPillar, startBenchStack } from '../support/bench-stack.ts';

const DIRECTIVES = 250;
const APPLIED = 25;

export const policiesFigure: BenchFigure = {
  name: 'policies',
  about: `one merge with ${DIRECTIVES} directives at the root, compared with the same merge without any`,
  async measure({ repeats, trialMs }) {
    await using resources = new AsyncDisposableStack();
    const start = async () => {
      const bench = resources.use(await startBenchStack('sqlite'));
      const bridge = bench.connect(await bench.addMaster('m1'));
      await fillBenchEstate(bench.api, 'm1');
      return {
        api: bench.api,
        trial: () => runLoad({ concurrency: 1, ms: trialMs }, () => requestPillar(bridge)),
      };
    };
    const withRules = await start();
    const withoutRules = await start();
    const put = createEstateWriter(withRules.api).pillar.bind(null, { tgt_type: 'root' });
    const ids = Array.from({ length: DIRECTIVES }, (_, index) => `d${index}`);
    await put('technique/t/1', {
      instances: 'many',
      path: 'techniques/c/t/1',
      files: { 'init.sls': '0'.repeat(64) },
    });
    for (const id of ids) await put(`directive/${id}`, { technique: 't/1', parameters: { id } });
    await put('rule/base', { directives: ids.slice(0, APPLIED) });
    const { ours, floor } = await interleaveTrials(repeats, {
      ours: withRules.trial,
      floor: withoutRules.trial,
    });
    const what = `merge, ${APPLIED} of ${DIRECTIVES} directives applied, p50`;
    return [
      {
        what,
        unit: 'ms',
        better: 'lower',
        ours: ours.p50Ms,
        floor: floor.p50Ms,
        floorIs: 'the same merge without rules',
      },
    ];
  },
};
