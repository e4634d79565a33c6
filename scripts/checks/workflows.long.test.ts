// The workflows run only on GitHub, so a linter is their only test.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { installFromConda } from '../../test/support/conda.ts';

const root = path.join(import.meta.dirname, '..', '..');

test('actionlint and ShellCheck accept the workflows', async (t) => {
  const tools = await installFromConda('workflowLinters').catch((error: Error) => t.skip(error.message));
  if (tools === undefined) return;
  const workflows = globSync('.github/workflows/*.yaml', { cwd: root });
  assert.ok(workflows.length > 0);
  const { status, stdout, stderr } = spawnSync(
    path.join(tools, 'actionlint'),
    [`-shellcheck=${path.join(tools, 'shellcheck')}`, ...workflows],
    { cwd: root, encoding: 'utf8' },
  );
  assert.equal(status, 0, stdout + stderr);
});

test('every action from another repository is pinned to a commit', () => {
  const actions = globSync('.github/**/*.yaml', { cwd: root }).flatMap(
    (file) => readFileSync(path.join(root, file), 'utf8').match(/(?<=uses: )[^.].*/gu) ?? [],
  );
  assert.ok(actions.length > 0);
  for (const action of actions) assert.match(action, /@[0-9a-f]{40} # v\d/u);
});

test('every job names the version of its runner', () => {
  const runners = globSync('.github/workflows/*.yaml', { cwd: root }).flatMap(
    (file) => readFileSync(path.join(root, file), 'utf8').match(/(?<=runs-on: ).*/gu) ?? [],
  );
  assert.ok(runners.length > 0);
  for (const runner of runners) assert.match(runner, /^[a-z]+-\d/u);
});

test("the soak workflow leaves out the files that GitHub's runners would skip", () => {
  const { stdout, stderr } = spawnSync(process.execPath, ['scripts/hosted-soak-files.ts'], {
    cwd: root,
    encoding: 'utf8',
  });
  assert.match(stdout, /^test\/newcomer\/start-rotator\.kube\.soak\.test\.ts$/mu, stderr);
  assert.doesNotMatch(stdout, /kubeadm-rotation|deploy\/containers\.soak|kubernetes\/backup/u);
});
