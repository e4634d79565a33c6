import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { getCliPath } from '@colonnade/test-support/bundles';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { waitFor } from '@colonnade/test-support/wait-for';
import { writeCliEnv } from '../../../packages/embedded/src/cli-env.ts';
import { ensureBundle } from '../../../scripts/bootstrap/bundle.mjs';
import type { BenchStack } from '../support/bench-stack.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';
import { type Cost, type MeterTarget, measureCost, sum } from './meter.ts';
import { INPUT_FILES, type Step } from './steps.ts';

/** The background work is over once all processes together use less than a third of a core. */
const IDLE = { duringMs: 100, usedUs: 30_000 };
const TIMEOUT_MS = 600_000;
const OUTPUT_KEPT = 4000;

export type StepCost = Cost & { silenceMs: number };
export type Workplace = Awaited<ReturnType<typeof openWorkplace>>;

/** Sets up a folder in which an operator runs commands against the untidy estate, and measures what they cost. */
export async function openWorkplace(bench: BenchStack, dir: string, approverToken: string) {
  const { stack, api } = bench;
  const member = await api.call('POST', '/tokens', {
    sub: 'member',
    team_roles: [{ role: 'editor', team: 't07' }],
  });
  const files = {
    ...INPUT_FILES,
    lead: approverToken,
    member: (member.value as { token: string }).token,
    'bin/colonnade': `#!/bin/sh\nexec '${process.execPath}' '${getCliPath()}' "$@"\n`,
    '.gitconfig': '[user]\nname = Bench\nemail = bench@example.com\n',
  };
  for (const [name, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(dir, name)), { recursive: true });
    await writeFile(path.join(dir, name), text, { mode: 0o700 });
  }
  const prelude = `. '${await writeCliEnv(stack)}'`;
  const env: NodeJS.ProcessEnv = {
    PATH: `${dir}/bin:${process.env.PATH}`,
    HOME: dir,
    COLONNADE_CACHE: (await ensureBundle()).cache,
    TERM: 'xterm',
    EDITOR: 'sed -i s/goodbye/farewell/',
    DATA: stack.dir,
    STARTED: new Date().toISOString(),
  };
  let target = findProcesses(bench);
  const readCpuUs = () => sum(Object.values(target.pids).map(readProcessCpuUs));
  const isIdle = async () => {
    const beforeUs = readCpuUs();
    await sleep(IDLE.duringMs);
    return readCpuUs() - beforeUs < IDLE.usedUs && (await areGenerationsIdle(api));
  };
  const settle = async () => {
    if (target.probeUrls.length > 0)
      await waitFor('the background work', isIdle, { limitMs: TIMEOUT_MS, everyMs: 1 });
  };
  /** Measures some work, along with the background work that follows it. */
  const measure = (work: Parameters<typeof measureCost>[1]) =>
    measureCost(target, (watch) => work(watch).then(settle));
  await settle();
  return {
    stack,
    measure,
    /** @throws if the command fails, because timing it would be meaningless */
    async runStep({ line, prepare, saves = {}, user, codes = [0] }: Step): Promise<StepCost> {
      if (prepare !== undefined) {
        await promisify(execFile)('sh', ['-ec', `${prelude}\n${prepare}`], { cwd: dir, env });
        await settle();
      }
      const command = `${prelude}; ${user === undefined ? '' : `COLONNADE_TOKEN_FILE=${user}`} colonnade ${line}`;
      let result = { code: 0, output: '', silenceMs: 0 };
      const cost = await measure(async (watch) => {
        result = await runOnTerminal(command, dir, env, watch);
      });
      if (!codes.includes(result.code)) throw new Error(`exit code ${result.code}: ${result.output}`);
      for (const [name, pattern] of Object.entries(saves)) env[name] = pattern.exec(result.output)?.[1];
      return { ...cost, silenceMs: result.silenceMs };
    },
    async stopServers(): Promise<void> {
      target = { pids: {}, probeUrls: [] };
      await stack[Symbol.asyncDispose]();
    },
  };
}

function findProcesses({ stack, storePids }: BenchStack): MeterTarget {
  const { api, mergers, kms, sink, hooks, nats, redis, exchange } = stack;
  const processes = {
    'pillar-api': api,
    'pillar-merger': mergers[0],
    'crypto-kms': kms,
    'audit-sink': sink,
    'hook-runner': hooks,
    NATS: nats,
    Redis: redis,
    exchange,
  };
  return {
    pids: Object.fromEntries([
      ...Object.entries(processes).map(([name, child]) => [name, Number(child?.pid)]),
      ...storePids.map((pid, index) => [`MongoDB ${index + 1}`, pid]),
    ]),
    probeUrls: [api, ...mergers].map(({ url }) => `${url}/healthz`),
  };
}

/** `script` provides the terminal, because it takes almost none of the CPU time that is charged to the command. */
async function runOnTerminal(
  command: string,
  cwd: string,
  env: NodeJS.ProcessEnv,
  watch: (pid: number) => void,
) {
  const args = ['--quiet', '--return', '--command', command, '/dev/null'];
  const child = spawn('script', args, { cwd, env, timeout: TIMEOUT_MS });
  watch(Number(child.pid));
  let output = '';
  let silenceMs = 0;
  let lastOutputMs = performance.now();
  const endSilence = () => {
    silenceMs = Math.max(silenceMs, performance.now() - lastOutputMs);
    lastOutputMs = performance.now();
  };
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    endSilence();
    output = (output + text).slice(-OUTPUT_KEPT);
  });
  const [code] = (await once(child, 'close')) as [number];
  endSilence();
  return { code, output, silenceMs };
}
