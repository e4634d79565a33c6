import { execFile } from 'node:child_process';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { startOpenBao } from '@colonnade/test-support/openbao';
import { tempDir } from '@colonnade/test-support/temp';
import { startAsUser } from '../../newcomer/start-as-user.ts';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials } from '../measure.ts';
import { installPackage } from '../support/package.ts';

const RUNS_PER_ROUND = 11;
/** Longer than pillar-api keeps its survey of the services, so that each `health` is a first one. */
const PAUSE_MS = 3500;

/** Times whole processes of the installed package, with the sample estate and the default settings. */
export const cliFigure: BenchFigure = {
  name: 'cli',
  about: '`pillar get` compared with `bao kv get`, and a first `health` compared with `pillar get`',
  async measure({ repeats }) {
    await using folder = await tempDir('cli');
    const program = await installPackage(folder.path);
    await using installation = await startAsUser(program, folder.path, []);
    await using bao = await startOpenBao('raft');
    await bao.call('secret/data/motd', { data: { value: 'Welcome' } });
    const env = {
      PATH: process.env.PATH,
      HOME: folder.path,
      COLONNADE_URL: installation.url,
      COLONNADE_TOKEN_FILE: path.join(folder.path, '.colonnade/data/secrets/admin-token'),
      BAO_ADDR: bao.url,
      BAO_TOKEN: bao.token,
    };
    const time = async (command: string, args: readonly string[]) => {
      const startedMs = performance.now();
      await promisify(execFile)(command, args, { env });
      return performance.now() - startedMs;
    };
    const getPillar = () => time(process.execPath, [program, 'pillar', 'get', 'motd', '--base']);
    const repeat = (run: () => Promise<number>) => async () => ({
      ms: computeSpread(await Array.fromAsync({ length: RUNS_PER_ROUND }, run)).median,
    });
    const afterPause = (run: () => Promise<number>) => async () => ({ ms: await sleep(PAUSE_MS).then(run) });
    const reads = await interleaveTrials(repeats, {
      ours: repeat(getPillar),
      theirs: repeat(() => time(bao.binary, ['kv', 'get', 'secret/motd'])),
    });
    const firsts = await interleaveTrials(repeats, {
      health: afterPause(() => time(process.execPath, [program, 'health'])),
      get: afterPause(getPillar),
    });
    const row = { unit: 'ms', better: 'lower' } as const;
    return [
      withRatioGoal(
        {
          ...row,
          what: '`pillar get`',
          ours: reads.ours.ms,
          floor: reads.theirs.ms,
          floorIs: '`bao kv get`',
        },
        { atMost: 1 },
      ),
      withRatioGoal(
        {
          ...row,
          what: 'a first `health`',
          ours: firsts.health.ms,
          floor: firsts.get.ms,
          floorIs: '`pillar get` after the same pause',
        },
        { atMost: 2 },
      ),
    ];
  },
};
