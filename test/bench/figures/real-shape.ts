import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { tempDir } from '@colonnade/test-support/temp';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, type Spread } from '../measure.ts';
import { startBenchStack, warmUpMerges } from '../support/bench-stack.ts';
import { type Pillars, startWorker, timeInterleaved } from '../support/compile-workers.ts';
import { createGpgKey } from '../support/gpg.ts';
import { buildTreeMinions, SECRET_COUNTS, writePillarTree } from '../support/pillar-tree.ts';
import { setUpSaltMaster } from '../support/salt-master.ts';

const SEED = 1;
const MINIONS = buildTreeMinions(8);
/** The number of times each minion is compiled per round. */
const PASSES = 5;
const WARM_UP_MERGES = 2000;

/** Shows what a master gains or loses by migrating, including all of Salt's own work on a pillar. */
export const realShapeFigure: BenchFigure = {
  name: 'real-shape',
  about: 'a full Salt compile of a 100 KiB pillar: from Colonnade, from SLS files, and from static JSON',
  async measure({ repeats, report }) {
    await using bench = await startBenchStack('sqlite');
    const credentials = await bench.addMaster('m1');
    await using folder = await tempDir('shape');
    const dir = folder.path;
    await using gpg = await createGpgKey(path.join(dir, 'gpg'));
    await writePillarTree(path.join(dir, 'pillars'), SEED, gpg);
    const config = { gpg_keydir: path.join(dir, 'gpg') };
    const options = { dir, minions: MINIONS, grains: ['site'], config };
    const master = await setUpSaltMaster(bench.stack, credentials, options);
    report('salt-run colonnade.export');
    await master.exportPillars();
    await warmUpMerges(bench.connectSealed(credentials), WARM_UP_MERGES, Object.keys(MINIONS));

    report('compiling from the files');
    using files = await startWorker(master, path.join(dir, 'files'), {});
    const pillars = new Map<string, Record<string, unknown>>();
    for (const minion of Object.keys(MINIONS)) pillars.set(minion, (await files.compile(minion)).pillar);
    const slowTimings = await timeInterleaved({ files }, pillars, { repeats, passes: 1 });

    report('compiling from Colonnade and from static JSON');
    const json = await writeStaticPillars(path.join(dir, 'static'), pillars);
    const noFiles = { pillar_roots: { base: [] } };
    const start = (name: string, overrides: object) => startWorker(master, path.join(dir, name), overrides);
    using ours = await start('ours', { ...noFiles, ext_pillar: [{ colonnade: {} }] });
    using command = await start('command', { ...noFiles, ext_pillar: [{ cmd_json: `cat ${json}/%s.json` }] });
    using sls = await start('sls', { pillar_roots: { base: [json] } });
    const fastTimings = await timeInterleaved({ ours, command, sls }, pillars, { repeats, passes: PASSES });
    return toRows({ ...slowTimings, ...fastTimings }, pillars);
  },
};

function toRows(timings: Record<'ours' | 'command' | 'sls' | 'files', Spread>, pillars: Pillars): BenchRow[] {
  const kib = computeSpread(
    [...pillars.values()].map((pillar) => JSON.stringify(pillar).length / 1024),
  ).median;
  const what = `Salt's whole compile, ${Math.round(kib)} KiB, ${SECRET_COUNTS.common + SECRET_COUNTS.role} secrets`;
  const note = 'every compile gave the same pillar as the files';
  const row = { unit: 'ms', better: 'lower', ours: timings.ours, note } as const;
  const buildComparisonRow = (name: string, floor: Spread, floorIs: string) => ({
    ...row,
    what: `${what}, beside ${name}`,
    floor,
    floorIs,
  });
  return [
    withRatioGoal(
      buildComparisonRow('static JSON', timings.sls, 'one SLS file with `#!json`, nothing decrypted'),
      {
        atMost: 1.1,
      },
    ),
    withRatioGoal(
      buildComparisonRow('cmd_json', timings.command, '`cat` of the same JSON, nothing decrypted'),
      { atMost: 1.1 },
    ),
    buildComparisonRow('its files', timings.files, 'the pillar tree, with Jinja and gpg'),
  ];
}

/**
 * Writes each minion's pillar as JSON twice: as a plain file, and as an SLS file that the top file assigns to that
 * minion only.
 */
async function writeStaticPillars(dir: string, pillars: Pillars): Promise<string> {
  await mkdir(dir);
  const top: Record<string, string[]> = {};
  for (const [minion, pillar] of pillars) {
    const name = minion.replaceAll('.', '_');
    top[minion] = [name];
    await writeFile(path.join(dir, `${minion}.json`), JSON.stringify(pillar));
    await writeFile(path.join(dir, `${name}.sls`), `#!json\n${JSON.stringify(pillar)}`);
  }
  await writeFile(path.join(dir, 'top.sls'), `#!json\n${JSON.stringify({ base: top })}`);
  return dir;
}
