import { execFile } from 'node:child_process';
import { link, readFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { hashLine } from '@colonnade/test-support/audit/chained-log';
import { getCliPath } from '@colonnade/test-support/bundles';
import { installFromConda } from '@colonnade/test-support/conda';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials } from '../measure.ts';
import { TRAFFIC, writeMixedTraffic } from '../support/audit-traffic.ts';
import { type BenchStack, startBenchStack, useBundles } from '../support/bench-stack.ts';

type Trial = () => Promise<{ ms: number }>;
type Baseline = { floor: Trial; floorIs: string; atMost: number };

/** Shows how much of a search's time goes to starting the CLI and making one request. */
const STARTUP = 'audit list, for only the newest record';
const { secret, user, master, minion } = TRAFFIC;

/** Times whole commands, including the start of the CLI. The goals are for the large log. */
export const auditSearchFigure: BenchFigure = {
  name: 'audit-search',
  about: 'searching and verifying 100 MB of audit log (--large: 1 GB), compared with ripgrep and a bare loop',
  async measure({ repeats, large, report }) {
    await useBundles();
    const ripgrep = path.join(await installFromConda('ripgrep'), 'rg');
    await using dir = await tempDir('audit-search');
    await using bench = await startBenchStack('sqlite');
    const { stack } = bench;
    const files = await writeMixedTraffic(dir.path, large ? 1e9 : 1e8, await fillEstate(bench));
    // audit-sink takes these for older files of its own log.
    for (const file of files.flatMap((log) => [`${log}.chain`, log]))
      await link(file, path.join(path.dirname(stack.auditLog), path.basename(file)));
    const env = {
      COLONNADE_URL: stack.api.url,
      COLONNADE_TOKEN_FILE: stack.secrets.adminTokenFile,
      COLONNADE_AUDIT_LOG: path.join(dir.path, 'audit.log'),
      XDG_CONFIG_HOME: dir.path,
    };
    const cli = (args: string, expected: string) => () =>
      timeProgram(process.execPath, [getCliPath(), ...args.split(' ')], env, expected);
    const compare = async (trials: Record<string, Trial>, { floor, floorIs, atMost }: Baseline) => {
      report(Object.keys(trials).join('; '));
      const results = await interleaveTrials<string, 'ms'>(repeats, { ...trials, floor });
      const getMs = (name: string) => results[name]?.ms as BenchRow['ours'];
      return Object.keys(trials).map((what): BenchRow => {
        const row = {
          what,
          unit: 'ms',
          better: 'lower',
          ours: getMs(what),
          floor: getMs('floor'),
          floorIs,
        } as const;
        return large && what !== STARTUP ? withRatioGoal(row, { atMost }) : row;
      });
    };
    const byRipgrep = {
      floor: () => timeProgram(ripgrep, ['--fixed-strings', secret, ...files], {}, user),
      floorIs: "ripgrep, for the secret's name",
      atMost: 5,
    };
    const searches = {
      'audit list, by secret': cli(`audit list --name ${secret}`, user),
      'audit list, by user': cli(`audit list --user ${user}`, secret),
      'exposure --user': cli(`exposure --user ${user}`, secret),
      'exposure --minion': cli(`exposure --minion ${master}/${minion}`, secret),
    };
    const afterRestart = (name: keyof typeof searches) => ({
      [`${name}, first after a restart`]: () => restartSink(bench).then(searches[name]),
    });
    const coldRows = await compare(
      { ...afterRestart('audit list, by secret'), ...afterRestart('exposure --user') },
      byRipgrep,
    );
    // An audit-sink knows the routine stretches of the files that it wrote. This search teaches it those of these files.
    report('reading the log once');
    await cli('audit list --kind refused', '')();
    const warmRows = await compare(
      { ...searches, [STARTUP]: cli('audit list --limit 1', 'bootstrap-admin') },
      byRipgrep,
    );
    const chainRows = await compare(
      {
        'audit find, by secret': cli(`audit find --name ${secret}`, user),
        'audit verify': cli('audit verify --offline', 'none'),
      },
      { floor: () => timeBareLoop(files), floorIs: 'a bare loop that checks the chain', atMost: 1.5 },
    );
    return [...warmRows, ...coldRows, ...chainRows];
  },
};

/** Returns the pid of the secret that the log's only reveal shows. */
async function fillEstate(bench: BenchStack): Promise<string> {
  await bench.addMaster(master);
  await createEstateWriter(bench.api).minion(master, minion, []);
  const pillar = { tgt_type: 'root', name: secret, value: 'hunter2', is_secret: true };
  return (toPlain((await bench.api.call('POST', '/pillars', pillar)).value ?? null) as { pid: string }).pid;
}

async function restartSink({ stack: { sink }, api }: BenchStack): Promise<void> {
  await sink.restart();
  const isCaughtUp = async () =>
    !('complete_until' in (toPlain((await api.call('GET', '/audit?limit=1')).value ?? null) as object));
  await waitFor('audit-sink', isCaughtUp, { limitMs: 60_000 });
}

/** @throws if the program fails or doesn't print the expected text, because its time would be meaningless */
async function timeProgram(file: string, args: string[], env: NodeJS.ProcessEnv, expected: string) {
  const startedMs = performance.now();
  const { stdout } = await promisify(execFile)(file, args, { env });
  if (!stdout.includes(expected)) throw new Error(`${args.join(' ')} did not print ${expected}`);
  return { ms: performance.now() - startedMs };
}

async function timeBareLoop(files: readonly string[]): Promise<{ ms: number }> {
  const startedMs = performance.now();
  for (const file of files) {
    const [log, journal] = await Promise.all([readFile(file), readFile(`${file}.chain`, 'latin1')]);
    const [header = '', ...records] = journal.trimEnd().split('\n');
    let { head } = JSON.parse(header) as { head: string };
    let start = 0;
    for (const record of records) {
      const [kind = '', seq = '', timeNs = '', end, expected] = record.split(' ');
      head = hashLine(head, kind, BigInt(seq), BigInt(timeNs), log.subarray(start, Number(end) - 1));
      if (head !== expected) throw new Error(`the chain of ${file} is broken`);
      start = Number(end);
    }
  }
  return { ms: performance.now() - startedMs };
}
