import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { waitFor } from '@colonnade/test-support/wait-for';

/**
 * Runs `colonnade start` in a folder and waits until it is ready. Disposing of the result stops it and expects a clean
 * exit.
 */
export async function startAsUser(
  program: string,
  cwd: string,
  args: readonly string[],
  settings: NodeJS.ProcessEnv = {},
) {
  const child = spawn(process.execPath, [program, 'start', ...args], {
    cwd,
    env: { ...process.env, ...settings },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  const stop = async () => {
    child.kill('SIGINT');
    return (await closed)[0];
  };
  const isReady = () => output.includes('Ctrl-C stops everything');
  await waitFor('the start', () => isReady() || child.exitCode !== null, { limitMs: 180_000 }).catch(stop);
  assert.ok(isReady(), output);
  const prelude = `colonnade() { '${process.execPath}' '${program}' "$@"; }; . .colonnade/data/cli.env`;
  return {
    output,
    pid: Number(child.pid),
    url: String(/^ {2}pillar-api +(\S+)/mu.exec(output)?.[1]),
    redisPort: Number(/^ {2}Redis .*:(\d+)/mu.exec(output)?.[1]),
    /**
     * Runs shell lines that must succeed, with `cli.env`.
     * @returns their output
     */
    shell: async (lines: string) =>
      (await promisify(execFile)('sh', ['-ec', `${prelude}\n${lines}`], { cwd })).stdout,
    [Symbol.asyncDispose]: async () => assert.equal(await stop(), 0, output),
  };
}
