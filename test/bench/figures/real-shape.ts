import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { tempDir } from '@colonnade/test-support/temp';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, type Spread } from '../measure.ts';
import { startBenchStack, warmUpMerges } from '../support/bench-stack.ts';
import { createGpgKey } from '../support/gpg.ts';
import { buildTreeMinions, SECRET_COUNTS, writePillarTree } from '../support/pillar-tree.ts';
import { type SaltMaster, setUpSaltMaster } from '../support/salt-master.ts';

const SEED = 1;
const MINIONS = buildTreeMinions(8);
/** The number of times each minion is compiled per round. */
const PASSES = 5;
const WARM_UP_MERGES = 2000;
const SCRIPT = path.join(import.meta.dirname, '..', 'support', 'compile_pillars.py');

type CompileResult = { ms: number; pillar: Record<string, unknown> };
type Worker = Disposable & { compile(minion: string): Promise<CompileResult> };
type Pillars = ReadonlyMap<string, CompileResult['pillar']>;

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
    const pillars = new Map<string, CompileResult['pillar']>();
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

/** Each source gets its own process, so that it does not pay for another source's garbage collection. */
async function startWorker(
  { python, env, config }: SaltMaster,
  file: string,
  overrides: object,
): Promise<Worker> {
  await writeFile(file, JSON.stringify({ ...config, ...overrides }));
  const child = spawn(python, [SCRIPT, file], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    async compile(minion) {
      child.stdin.write(`${JSON.stringify([minion, MINIONS[minion]])}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error(`the Salt worker for ${file} exited`);
      return JSON.parse(value) as CompileResult;
    },
    [Symbol.dispose]: () => void child.stdin.end(),
  };
}

/**
 * Times the workers in turn, taking the median milliseconds of each round.
 * @throws if a pillar differs from the expected one
 */
async function timeInterleaved<Name extends string>(
  workers: Readonly<Record<Name, Worker>>,
  pillars: Pillars,
  { repeats, passes }: { repeats: number; passes: number },
): Promise<Record<Name, Spread>> {
  const sources = Object.entries<Worker>(workers).map(([name, worker]) => ({
    name,
    worker,
    rounds: Array.from({ length: repeats + 1 }, (): number[] => []),
  }));
  for (let pass = 0; pass < (repeats + 1) * passes; pass++) {
    for (const [minion, expected] of pillars) {
      for (const { name, worker, rounds } of sources) {
        const { ms, pillar } = await worker.compile(minion);
        // Ignore the marker that Colonnade's module adds.
        const { colonnade: _, ...actual } = pillar;
        assert.deepEqual(
          actual,
          expected,
          `${name} returned the wrong pillar for ${minion}: ${pillar._errors}`,
        );
        rounds[Math.floor(pass / passes)]?.push(ms);
      }
    }
  }
  // Discard the warm-up round.
  const computeMedians = (rounds: number[][]) => rounds.slice(1).map((times) => computeSpread(times).median);
  const spreads = sources.map(({ name, rounds }) => [name, computeSpread(computeMedians(rounds))]);
  return Object.fromEntries(spreads) as Record<Name, Spread>;
}
