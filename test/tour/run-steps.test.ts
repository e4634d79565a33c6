import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { createNarrator } from './narrator.ts';
import { formatSummary, hasFailed, MissingProgram, runSteps } from './run-steps.ts';
import { createShell, type TourShell } from './shell.ts';

type Run = (shell: TourShell, stop: AbortController) => Promise<unknown>;

/** Runs a tour of three steps, with `run` as the second. */
async function runTourWith(run: Run) {
  await using dir = await tempDir('steps');
  const stream = new PassThrough();
  const stop = new AbortController();
  const narrator = createNarrator(stream);
  const shell = await createShell({ dir: dir.path, env: process.env, narrator, signal: stop.signal });
  const runs: Run[] = [() => shell.run('echo first', 'first'), run, () => shell.run('echo last', 'last')];
  const steps = runs.map((runStep) => ({
    title: 'step',
    run: async () => void (await runStep(shell, stop)),
  }));
  const outcomes = await runSteps(steps, { narrator }, stop.signal);
  return { outcomes, results: outcomes.map(({ result }) => result), printed: await text(stream.end()) };
}

const FAILURES: [string, Run, string][] = [
  ['a command that fails', (shell) => shell.run('exit 3'), '"exit 3" ended with exit code 3'],
  ['a wrong result', (shell) => shell.run('echo 41', '42'), 'the output of "echo 41" lacks 42'],
  ['a missing refusal', (shell) => shell.expectFailure('echo no', 'no'), 'should have been refused'],
  [
    'a refusal for another reason',
    (shell) => shell.expectFailure('echo crash; false', /veto/u),
    'lacks /veto/u',
  ],
  ['a server that exits', (shell) => shell.startInBackground('A=1 false', 'ready'), 'ended early'],
  ['work that never finishes', (shell) => shell.waitUntil('a copy', async () => false, 1), 'for a copy'],
];

for (const [name, run, reason] of FAILURES) {
  test(`${name} fails the tour`, async () => {
    const { outcomes, results, printed } = await runTourWith(run);
    assert.deepEqual(results, ['shown', 'FAILED', 'not run']);
    assert.equal(hasFailed(outcomes), true);
    assert.ok(formatSummary(outcomes).includes(reason), formatSummary(outcomes));
    assert.doesNotMatch(printed, /echo last/u);
  });
}

test('a missing program skips only its step, and the summary says what to install', async () => {
  const { outcomes, results, printed } = await runTourWith(() =>
    Promise.reject(new MissingProgram('Install etcd.')),
  );
  assert.deepEqual(results, ['shown', 'skipped', 'shown']);
  assert.equal(hasFailed(outcomes), false);
  assert.match(formatSummary(outcomes), /^skipped +2\. step\n +Install etcd\.$/mu);
  assert.match(printed, /\$ .*echo last.*\n {2}last\n/u);
});

test('an interruption ends the running command, and is not reported as a failure', async () => {
  const { results } = await runTourWith(async (shell, stop) => {
    await Promise.all([
      shell.run('touch started; exec sleep 600'),
      shell.run('until [ -f started ]; do sleep 0.05; done').then(() => stop.abort()),
    ]);
  });
  assert.deepEqual(results, ['shown', 'not run', 'not run']);
});
