import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startChild } from '../src/servers/index.ts';

const skip = await skipWithout('nats', 'redis');
const fixture = path.join(import.meta.dirname, 'fixtures', 'hold-servers.ts');

/**
 * Returns the first letter of a process's state (R, S, T for stopped, Z for zombie), or an empty string if it does not
 * exist.
 */
async function readProcessState(pid: number): Promise<string> {
  const { stdout } = spawn('ps', ['-o', 'stat=', '-p', String(pid)]);
  return (await stdout.setEncoding('utf8').toArray()).join('').trim().slice(0, 1);
}

/** A zombie counts as dead, because it is only waiting for its parent to reap it. */
async function isAlive(pid: number): Promise<boolean> {
  return !['', 'Z'].includes(await readProcessState(pid));
}

describe('child processes exit with their parent', { skip, concurrency: 4 }, () => {
  for (const exitMode of ['exit', 'throw', 'SIGTERM', 'SIGKILL'] as const) {
    it(`when the parent ends with ${exitMode}`, async () => {
      await using dir = await tempDir('orphans');
      const parent = spawn(process.execPath, [fixture, dir.path, exitMode], {
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      const [line] = await once(parent.stdout, 'data');
      const pids: number[] = JSON.parse(String(line));
      assert.equal(pids.length, 3);
      if (exitMode.startsWith('SIG')) {
        for (const pid of pids) assert.ok(await isAlive(pid));
        parent.kill(exitMode as NodeJS.Signals);
      }
      for (const pid of pids) {
        await waitFor(`process ${pid} to end`, async () => !(await isAlive(pid)), { everyMs: 200 });
      }
      const log = await readFile(path.join(dir.path, 'nats.log'), 'utf8');
      assert.doesNotMatch(log, /Trapped/u, 'nats-server got its own stop signal');
    });
  }
});

describe('startChild', () => {
  const run = async (dir: string, script: string) =>
    await startChild({ command: '/bin/sh', args: ['-c', script], logFile: path.join(dir, 'log') });

  it('reports the exit code, signal and output unchanged', async () => {
    await using dir = await tempDir('child');
    const failing = await run(dir.path, 'echo out; echo err >&2; exit 7');
    assert.deepEqual(await failing.exited, { code: 7, signal: null });
    assert.equal(await readFile(path.join(dir.path, 'log'), 'utf8'), 'out\nerr\n');
    const killed = await run(dir.path, 'kill -KILL $$');
    assert.deepEqual(await killed.exited, { code: null, signal: 'SIGKILL' });
    assert.deepEqual(killed.exit, { code: null, signal: 'SIGKILL' });
  });

  it("returns the program's own PID, in a separate process group", async () => {
    await using dir = await tempDir('child');
    await using child = await run(dir.path, 'echo $$; sleep 60');
    const text = await waitFor('its output', () => readFile(path.join(dir.path, 'log'), 'utf8'));
    assert.equal(Number(text), child.pid);
    assert.doesNotThrow(() => process.kill(-child.pid, 0));
  });

  it('stops a child that ignores SIGTERM or is suspended', async () => {
    await using dir = await tempDir('child');
    const stubbornChild = await run(dir.path, 'trap "" TERM; echo deaf; while :; do sleep 0.1; done');
    await waitFor('the trap', () => readFile(path.join(dir.path, 'log'), 'utf8'));
    assert.deepEqual(await stubbornChild.stop(100), { code: null, signal: 'SIGKILL' });
    const stopped = await run(dir.path, 'exec sleep 60');
    stopped.signal('SIGSTOP');
    await waitFor('it to be stopped', async () => (await readProcessState(stopped.pid)) === 'T');
    assert.deepEqual(await stopped.stop(), { code: null, signal: 'SIGTERM' });
  });

  it('reports an exit when the program does not exist', async () => {
    await using dir = await tempDir('child');
    const missing = await startChild({ command: '/nowhere', args: [], logFile: path.join(dir.path, 'log') });
    assert.equal((await missing.exited).code, 127);
  });
});
