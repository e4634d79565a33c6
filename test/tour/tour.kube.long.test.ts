import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, readdir, readFile, readlink, rm } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { startChild } from '@colonnade/embedded/servers';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { extractMatch } from './shell.ts';

const ROOT = path.join(import.meta.dirname, '../..');

/** Runs `npm run tour` with a temporary folder of its own, by which its files and processes can be recognized. */
async function startTour(args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('t')).path;
  const logFile = path.join(dir, 'output');
  const TMPDIR = path.join(dir, 'tmp');
  await mkdir(TMPDIR);
  const child = resources.use(
    await startChild({
      command: 'npm',
      args: ['run', '--silent', 'tour', '--', ...args],
      cwd: ROOT,
      env: { ...process.env, ...env, TMPDIR },
      logFile,
    }),
  );
  const output = () => readFile(logFile, 'utf8');
  return {
    output,
    async waitForOutput(text: string): Promise<string> {
      const isDone = async () => child.exit !== undefined || (await output()).includes(text);
      await waitFor(`the tour to print "${text}"`, isDone, { limitMs: 15 * 60_000, everyMs: 250 });
      assert.equal(child.exit, undefined, await output());
      return await output();
    },
    /** A terminal sends its signal to the whole process group. */
    pressCtrlC: () => process.kill(-child.pid, 'SIGINT'),
    /** @returns the exit code, and the names of the tour's remaining folders */
    async waitForExit() {
      const { code } = await child.exited;
      await waitFor('all of its processes to exit', async () => (await listProcessesIn(TMPDIR)).length === 0);
      return { code, left: (await readdir(TMPDIR)).filter((name) => name.startsWith('colonnade-')) };
    },
    processes: () => listProcessesIn(TMPDIR),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** Lists the processes that work in a folder or name it in their arguments. Needs Linux. */
async function listProcessesIn(dir: string): Promise<string[]> {
  const processes: string[] = [];
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/u.test(name))) {
    // A process may exit at any moment.
    const reads = [readFile(`/proc/${pid}/cmdline`, 'utf8'), readlink(`/proc/${pid}/cwd`)];
    const description = (await Promise.all(reads.map((read) => read.catch(() => '')))).join(' ');
    if (description.includes(dir)) processes.push(description);
  }
  return processes;
}

function parseStepResults(output: string): string[] {
  return Array.from(
    output.matchAll(/^ {2}(shown|skipped|FAILED|not run) +\d\. /gmu),
    ([, result = '']) => result,
  );
}

const repeatShown = (count: number) => Array.from({ length: count }, () => 'shown');
const skip = process.platform === 'linux' ? await skipWithoutKube() : 'needs /proc';

test('the tour shows all six services, and --keep leaves them running until Ctrl-C', { skip }, async () => {
  // Neither a setting nor a login of the user may reach the tour's installation.
  await using tour = await startTour(['--keep'], {
    AUDIT_POLICY_FILE: 'missing.yaml',
    COLONNADE_TOKEN: 'other',
  });
  const output = await tour.waitForOutput('deletes the folder');
  assert.deepEqual(parseStepResults(output), repeatShown(6), output);

  const page = await fetch(extractMatch(output, /^ {2}(http:\S+\?code=\w+)$/mu));
  assert.match(await page.text(), /<title>Colonnade/u);
  const commandPatterns = [
    /\$ (\. \/\S+tour\.env)/u,
    /\$ (node publish-event.*42.*)/u,
    /\$ (node receive-event.*)/u,
    /\$ (colonnade events replay.*)/u,
    /\$ (colonnade events receive.*)/u,
    /\$ (colonnade events dead.*)/u,
  ];
  const script = commandPatterns.map((pattern) => extractMatch(output, pattern)).join('\n');
  const { stdout } = await promisify(execFile)('/bin/sh', ['-ec', script], {
    env: { PATH: process.env.PATH },
  });
  assert.match(stdout, /^published (\S+)\nreceived \1: /u);
  assert.match(stdout, /"type":"order\.placed","data":\{\}/u, 'the dead letter is redelivered');
  assert.doesNotMatch(stdout, /not acknowledged/u, 'no dead letter remains');

  assert.match((await tour.processes()).join('\n'), /tls-rotator/u);
  tour.pressCtrlC();
  assert.deepEqual(await tour.waitForExit(), { code: 0, left: [] });
});

soakTest('without Kubernetes, the tour says what to install and shows the other steps', async () => {
  await using empty = await tempDir('assets');
  await using tour = await startTour([], { KUBEBUILDER_ASSETS: empty.path });
  assert.deepEqual(await tour.waitForExit(), { code: 0, left: [] }, await tour.output());
  assert.deepEqual(parseStepResults(await tour.output()), [...repeatShown(5), 'skipped']);
  assert.match(await tour.output(), /kube-apiserver does not exist\. Install it there.*\n$/u);
});

soakTest('Ctrl-C while Colonnade starts leaves nothing running', async () => {
  await using tour = await startTour([]);
  await tour.waitForOutput('colonnade start');
  await waitFor('a service', async () => (await tour.processes()).join().includes('crypto-kms'));
  tour.pressCtrlC();
  assert.equal((await tour.waitForExit()).code, 130, await tour.output());
});

soakTest('a step that fails makes the tour exit with 1, stop everything and keep the logs', async () => {
  await using tour = await startTour(['--keep']);
  const dir = extractMatch(await tour.waitForOutput('colonnade start'), /runs in\s(\S+),/u);
  await rm(path.join(dir, 'deploy.schema.json'));
  assert.deepEqual(await tour.waitForExit(), { code: 1, left: [path.basename(dir)] });
  assert.deepEqual(parseStepResults(await tour.output()).slice(0, 2), ['FAILED', 'not run']);
});
