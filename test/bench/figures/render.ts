import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { getCliPath } from '@colonnade/test-support/bundles';
import { tempDir } from '@colonnade/test-support/temp';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { interleaveTrials } from '../measure.ts';

const FEW_MINIONS = 1000;
const MANY_MINIONS = 10_000;
/** The number of entries, of about 100 bytes each, in the shared pillar of a light and a heavy estate. */
const LIGHT_ENTRIES = 20;
const HEAVY_ENTRIES = 500;
const ROLES = 20;
/** Makes the CLI report its own peak memory. */
const REPORT_PEAK_MEMORY =
  'data:text/javascript,process.on("exit",()=>console.log(process.resourceUsage().maxRSS))';

/** Each minion has a file, grains, a rule, a deep merge, references and a password of its own. */
export const renderFigure: BenchFigure = {
  name: 'render',
  about: "colonnade render, from the estate's files",
  async measure({ repeats }) {
    await using dir = await tempDir('render');
    const { few, many, heavy } = await interleaveTrials(repeats, {
      few: prepareTrial(path.join(dir.path, 'few'), FEW_MINIONS, LIGHT_ENTRIES),
      many: prepareTrial(path.join(dir.path, 'many'), MANY_MINIONS, LIGHT_ENTRIES),
      heavy: prepareTrial(path.join(dir.path, 'heavy'), MANY_MINIONS, HEAVY_ENTRIES),
    });
    const time = { unit: 's', better: 'lower' } as const;
    const memory = { unit: 'MiB', better: 'lower' } as const;
    const lightLabel = `${Math.round(many.outputMiB.median)} MiB of output`;
    const heavyLabel = `${Math.round(heavy.outputMiB.median)} MiB of output`;
    return [
      withRatioGoal(
        { ...time, what: 'rendering 10,000 minions', ours: many.s, floor: few.s, floorIs: 'for 1,000' },
        { atMost: MANY_MINIONS / FEW_MINIONS },
      ),
      { ...time, what: `the same with ${heavyLabel}`, ours: heavy.s },
      withRatioGoal(
        {
          ...memory,
          what: `peak memory with ${heavyLabel}`,
          ours: heavy.peakMiB,
          floor: many.peakMiB,
          floorIs: `with ${lightLabel}`,
        },
        { atMost: 1.25 },
      ),
    ];
  },
};

/** Writes an estate, and returns a function that times one run of the CLI on it. */
function prepareTrial(dir: string, minions: number, entries: number) {
  const save = (file: string, text: string) => {
    mkdirSync(path.dirname(path.join(dir, file)), { recursive: true });
    writeFileSync(path.join(dir, file), text);
  };
  const users = Array.from({ length: entries }, (_, i) => [`user${i}`, { uid: i, comment: 'x'.repeat(60) }]);
  save('estate/estate.yaml', 'version: 1\n');
  save(
    'estate/base.yaml',
    `pillars:
  colonnade_merge: {ntp: deep}
  ntp: {pool: a, site: !ref colonnade:grains:site}
  backup: {word: !generate {type: password, per: minion}, host: !text '\${colonnade:host}.backup'}
  users: ${JSON.stringify(Object.fromEntries(users))}`,
  );
  for (let i = 0; i < ROLES; i += 1)
    save(
      `estate/collections/role${i}.yaml`,
      `rule: {field: roles, op: eq, value: r${i}}\npillars: {db: {port: ${i}, word: !secret }}`,
    );
  const ids = Array.from({ length: minions }, (_, i) => `host-${i}.example`);
  for (const id of ids) save(`estate/minions/m/${id}.yaml`, `pillars: {ntp: {source: ${id}}}`);
  const grains = ids.map((id, i) => [
    id,
    { id, os: 'Debian', ipv4: ['192.0.2.1'], roles: [`r${i % ROLES}`], site: `s${i % 7}` },
  ]);
  save('grains.json', JSON.stringify(Object.fromEntries(grains)));
  const outputDir = path.join(dir, 'pillar', 'minions');
  return async () => {
    const args = [
      '--import',
      REPORT_PEAK_MEMORY,
      getCliPath(),
      ...'render estate --out pillar --grains grains.json'.split(' '),
    ];
    const startMs = performance.now();
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: dir });
    const s = (performance.now() - startMs) / 1000;
    const sizes = readdirSync(outputDir).flatMap((file) =>
      file.endsWith('.sls') ? statSync(path.join(outputDir, file)).size : [],
    );
    if (sizes.length !== minions) throw new Error(`${sizes.length} minions were rendered`);
    rmSync(path.dirname(outputDir), { recursive: true });
    const outputMiB = sizes.reduce((sum, size) => sum + size) / 2 ** 20;
    return { s, peakMiB: Number(stdout.trim().split('\n').at(-1)) / 1024, outputMiB };
  };
}
