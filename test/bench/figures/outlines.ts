import { createEstateWriter } from '@colonnade/test-support/stack';
import { fromPlain } from '@colonnade/value';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { interleaveTrials, runLoad } from '../measure.ts';
import { requestPillar, startBenchStack } from '../support/bench-stack.ts';

const SITES = 50;
const REFERENCES_PER_SITE = 4;
/** With this many settings, a site's pillar is 4 KiB in total. */
const SETTINGS = 58;

const range = (length: number) => Array.from({ length }, (_, i) => i);
const hosts = Object.fromEntries(
  range(SITES * REFERENCES_PER_SITE).map((i) => [`h${i}`, `host-${i}.example`]),
);
const buildPassword = (site: number) => `password-${site}`.padEnd(32, 'x');

function buildSites(getFields: (site: number) => object, getUpstream: (host: string) => unknown) {
  const buildSite = (site: number) => ({
    ...Object.fromEntries(
      range(SETTINGS).map((i) => [`setting_${i}`, `value ${i} of site ${site}`.padEnd(52, '.')]),
    ),
    ...getFields(site),
    upstreams: range(REFERENCES_PER_SITE).map((i) => getUpstream(`h${site * REFERENCES_PER_SITE + i}`)),
  });
  return fromPlain(Object.fromEntries(range(SITES).map((site) => [`site_${site}`, buildSite(site)])));
}

export const outlinesFigure: BenchFigure = {
  name: 'outlines',
  about:
    'one merge of 200 KiB with 50 secret fields and 200 references, compared with the same data stored literally',
  async measure({ repeats, trialMs }) {
    await using bench = await startBenchStack('sqlite');
    const bridge = bench.connect(await bench.addMaster('m1'));
    const write = createEstateWriter(bench.api);
    const toMinionTarget = (id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id: id });
    for (const id of ['outlined', 'literal']) await write.minion('m1', id, []);
    await write.pillar({ tgt_type: 'root' }, 'hosts', hosts);
    const outline = buildSites(
      (site) => ({ password: { '!secret': buildPassword(site) } }),
      (host) => ({ '!ref': `hosts:${host}` }),
    );
    await bench.api.call('POST', '/pillars', { ...toMinionTarget('outlined'), name: 'sites', outline });
    await write.pillar(
      toMinionTarget('literal'),
      'sites',
      buildSites(
        () => ({}),
        (host) => hosts[host],
      ),
    );
    for (const site of range(SITES))
      await write.pillar(toMinionTarget('literal'), `password_${site}`, buildPassword(site), true);

    const createTrial = (minionId: string) => () =>
      runLoad({ concurrency: 1, ms: trialMs }, () => requestPillar(bridge, minionId));
    const { ours, floor } = await interleaveTrials(repeats, {
      ours: createTrial('outlined'),
      floor: createTrial('literal'),
    });
    return [
      withRatioGoal(
        {
          what: 'merge, 200 KiB with 50 secret fields and 200 references, p50',
          unit: 'ms',
          better: 'lower',
          ours: ours.p50Ms,
          floor: floor.p50Ms,
          floorIs: 'the same stored literally, with 50 whole secrets',
        },
        { atMost: 1.3 },
      ),
    ];
  },
};
