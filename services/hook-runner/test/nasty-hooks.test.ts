import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { chmod, copyFile, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import {
  createHookFolder,
  getOnlyResult,
  isRunning,
  type TestHookFolder,
} from '@colonnade/test-support/hook-runner/hook-folder';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { RunLedger } from '../src/run/run-hooks.ts';

const shortTimeouts = { warnMs: 50, killMs: 300 };
const fixture = path.join(import.meta.dirname, 'fixtures', 'run-folder.ts');

async function waitForPid(hooks: TestHookFolder, name: string): Promise<number> {
  return await waitFor(name, async () => Number(await readFile(path.join(hooks.path, name), 'utf8')));
}

/** Blocks the runner until the hook has written these files, so that its timeouts start only afterward. */
function blockUntilWritten(
  { path: cwd }: TestHookFolder,
  ...names: readonly string[]
): { ledger: RunLedger } {
  const script = 'for name; do until [ -s "$name" ]; do sleep 0.01; done; done';
  const recordPid = () => void execFileSync('sh', ['-c', script, 'sh', ...names], { cwd, timeout: 30_000 });
  return { ledger: { find: () => undefined, recordBegin() {}, recordPid, recordResult() {} } };
}

describe('a hook that', { concurrency: 4 }, () => {
  test('hangs triggers a warning, is killed, and stops the run', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'echo begun; echo > ready; sleep 600');
    await hooks.add('20', 'exit 0');
    const run = await hooks.run({ timeouts: shortTimeouts }, blockUntilWritten(hooks, 'ready'));
    assert.equal(run.status, 'error');
    assert.deepEqual(run.slow, ['10']);
    assert.deepEqual(run.notRun, ['20']);
    const { status, reason, signal, stdout } = getOnlyResult(run);
    assert.deepEqual([status, reason, signal], ['killed', 'killed after 300 ms', 'SIGTERM']);
    assert.equal(stdout, 'begun\n');
  });

  test('ignores TERM gets KILL, and so do its children', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', `trap '' TERM; sleep 600 & echo $! > child; while :; do sleep 600; done`);
    const { status, signal } = getOnlyResult(
      await hooks.run({ timeouts: shortTimeouts }, blockUntilWritten(hooks, 'child')),
    );
    assert.deepEqual([status, signal], ['killed', 'SIGKILL']);
    const child = await waitForPid(hooks, 'child');
    await waitFor('the child to be gone', async () => !(await isRunning(child)));
  });

  test('cannot be recorded as running is terminated, along with its children', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'sleep 600');
    let pid = 0;
    const ledger: RunLedger = {
      find: () => undefined,
      recordBegin() {},
      recordResult() {},
      recordPid(_, startedPid) {
        pid = startedPid;
        throw new Error('disk I/O error');
      },
    };
    const { status, fault } = await hooks.run({}, { ledger });
    assert.deepEqual([status, fault?.code], ['error', 'internal']);
    assert.ok(pid > 0 && !(await isRunning(pid)));
  });

  test('exits on TERM while its child does not has its group killed after the grace period', async () => {
    await using hooks = await createHookFolder();
    await hooks.add(
      '10',
      `(trap '' TERM; echo ready > ready; while :; do sleep 600; done) & echo $! > child; wait`,
    );
    const run = hooks.run(
      { timeouts: { warnMs: 50, killMs: 500 } },
      blockUntilWritten(hooks, 'ready', 'child'),
    );
    const child = await waitForPid(hooks, 'child');
    assert.equal(getOnlyResult(await run).signal, 'SIGTERM');
    await waitFor('the child to be gone', async () => !(await isRunning(child)));
  });

  test('cleans up on TERM gets time to finish', async () => {
    await using hooks = await createHookFolder();
    await hooks.add(
      '10',
      `trap 'sleep 0.2; echo cleaned; exit 7' TERM; (echo > ready; exec sleep 600) & wait`,
    );
    const { status, code, stdout } = getOnlyResult(
      await hooks.run({ timeouts: shortTimeouts, graceMs: 20_000 }, blockUntilWritten(hooks, 'ready')),
    );
    assert.deepEqual([status, code, stdout], ['killed', 7, 'cleaned\n']);
  });

  test('forks and exits does not block the run, even though its child keeps the pipes open', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'echo before; sleep 600 & echo $! > child; exit 33');
    await hooks.add('20', 'echo after');
    const run = await hooks.run();
    assert.deepEqual(
      run.results.map(({ status, stdout }) => [status, stdout]),
      [
        ['warning', 'before\n'],
        ['ok', 'after\n'],
      ],
    );
    // A process that a hook deliberately leaves behind keeps running.
    const child = await waitForPid(hooks, 'child');
    assert.ok(await isRunning(child));
    process.kill(child, 'SIGKILL');
  });

  test('leaves a child that floods the pipes does not block the run', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'yes & echo $! > child; exit 0');
    assert.equal(getOnlyResult(await hooks.run({ captureBytes: 1024 })).status, 'ok');
    const child = await waitForPid(hooks, 'child');
    await waitFor('the child to be gone, as nobody reads', async () => !(await isRunning(child)));
  });

  test('floods both streams is read to the end, but only part of its output is kept', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'head -c 3000000 /dev/zero | tr "\\0" x; head -c 2000000 /dev/zero >&2; exit 5');
    const run = await hooks.run({ captureBytes: 10_000 });
    const { code, stdout, stderr, droppedBytes } = getOnlyResult(run);
    const getKeptLength = (text: string) => text.replace(/\n\[\d+ bytes are left out\]\n/u, '').length;
    assert.deepEqual([code, getKeptLength(stdout), getKeptLength(stderr)], [5, 10_000, 10_000]);
    assert.equal(droppedBytes, 5_000_000 - 20_000);
    assert.ok(run.lines.every((line) => line.length <= 8192 + '10 stdout: '.length));
  });

  test('exits right after writing has all of its output captured', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'head -c 60000 /dev/zero | tr "\\0" x');
    assert.equal(getOnlyResult(await hooks.run()).stdout.length, 60_000);
  });

  test('reads stdin gets EOF', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'if read line; then exit 1; fi; exit 0');
    assert.equal(getOnlyResult(await hooks.run()).status, 'ok');
  });

  test('deletes itself still counts as having run', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'rm -- "$0"; exit 34');
    assert.deepEqual([getOnlyResult(await hooks.run()).code, (await hooks.run()).results.length], [34, 0]);
  });

  test('deletes, disables or replaces the next hook affects the current run', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'rm 20; exit 0');
    await hooks.add('20', 'exit 0');
    const gone = await hooks.run();
    assert.match(
      gone.results[1]?.reason ?? '',
      /^could not be started: the file.*does not exist \(ENOENT\)$/u,
    );
    await hooks.add('10', 'chmod 644 20; exit 0');
    await hooks.add('20', 'exit 0');
    const disabled = await hooks.run();
    assert.equal(disabled.status, 'error');
    assert.match(disabled.results[1]?.reason ?? '', /^could not be started: .*\(EACCES\)$/u);
  });

  test('has a missing or invalid interpreter is an error', async () => {
    await using hooks = await createHookFolder();
    const runBadScript = async (text: string) => {
      writeFileSync(await hooks.add('10', ''), text);
      return getOnlyResult(await hooks.run());
    };
    assert.match((await runBadScript('#!/no/such/sh\nexit 0\n')).reason, /interpreter.*\(ENOENT\)$/u);
    assert.match((await runBadScript('#!/\nexit 0\n')).reason, /\(EACCES\)$/u);
    assert.match(
      (await runBadScript('#!/bin/sh\r\nexit 0\r\n')).reason,
      /Windows line endings.*\(ENOENT\)$/u,
    );
    assert.equal((await runBadScript('\x7fELF\0\0\0')).status, 'error');
    assert.equal((await runBadScript('#!/bin/false')).code, 1);
  });

  test('names no interpreter is run by the shell, as execvp does', async () => {
    await using hooks = await createHookFolder();
    writeFileSync(await hooks.add('10', ''), 'exit 37\n');
    assert.equal(getOnlyResult(await hooks.run()).code, 37);
    writeFileSync(await hooks.add('10', ''), '');
    assert.equal(getOnlyResult(await hooks.run()).code, 0);
  });

  test('is still being written fails to start', async () => {
    await using hooks = await createHookFolder();
    const file = path.join(hooks.path, '10');
    await copyFile('/bin/true', file);
    await chmod(file, 0o755);
    const writer = execFile('sh', ['-c', `exec 3>>"$1"; echo; exec sleep 600`, 'sh', file]);
    try {
      await waitFor(
        'the writer',
        () => new Promise((resolve) => writer.stdout?.once('data', () => resolve(true))),
      );
      assert.match(getOnlyResult(await hooks.run()).reason, /being written \(ETXTBSY\)$/u);
    } finally {
      writer.kill('SIGKILL');
    }
  });

  test('is a symlink loop, a folder, a pipe or a socket is ignored', async () => {
    await using hooks = await createHookFolder();
    await symlink('20', path.join(hooks.path, '10'));
    await symlink('10', path.join(hooks.path, '20'));
    execFileSync('mkdir', [path.join(hooks.path, '30')]);
    execFileSync('sh', ['-c', 'mkfifo -m 755 "$1"', 'sh', path.join(hooks.path, '40')]);
    const { status, results, ignored } = await hooks.run();
    assert.deepEqual([status, results.length], ['ok', 0]);
    assert.deepEqual(
      ignored.map(({ name, why }) => `${name} ${why}`),
      ['10', '20', '30', '40'].map((name) => `${name} not a regular file`),
    );
  });

  const names = [
    '10 with blanks',
    '20\nwith a newline',
    '-n',
    '30\'quoted"',
    '40 $(exit 9)',
    '50*',
    '\t',
    '…',
  ];
  for (const name of names) {
    test(`is called ${JSON.stringify(name)} runs like any other`, async () => {
      await using hooks = await createHookFolder();
      await hooks.add(name, 'echo "$0"; exit 35');
      const { hook, code, stdout } = getOnlyResult(await hooks.run());
      assert.deepEqual([hook, code, stdout], [name, 35, `${hooks.path}/${name}\n`]);
    });
  }

  test('has a non-UTF-8 name is an error, rather than being skipped', async () => {
    await using hooks = await createHookFolder();
    const file = Buffer.concat([Buffer.from(`${hooks.path}/`), Buffer.from([0xff, 0x31])]);
    await writeFile(file, '#!/bin/sh\nexit 0\n');
    await chmod(file, 0o755);
    const { status, reason } = getOnlyResult(await hooks.run());
    assert.deepEqual([status, reason], ['error', 'could not be started: its name is not UTF-8']);
  });

  test('kills its own group is reported as ended by that signal', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'kill -TERM 0; sleep 600');
    assert.equal(getOnlyResult(await hooks.run()).reason, 'ended by SIGTERM');
  });

  test('gets an oversized environment fails to start', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'exit 0');
    const parameters = Object.fromEntries(
      Array.from({ length: 64 }, (_, i) => [`X${i}`, 'x'.repeat(130_000)]),
    );
    assert.match(
      getOnlyResult(await hooks.run({ parameters })).reason,
      /environment is too large \(E2BIG\)$/u,
    );
  });

  test('is running when the runner stops is terminated and marked as unknown', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'echo $$ > pid; sleep 600');
    await hooks.add('20', 'exit 0');
    const stop = new AbortController();
    const run = hooks.run({}, { signal: stop.signal });
    const pid = await waitForPid(hooks, 'pid');
    stop.abort();
    const { status, results, notRun } = await run;
    assert.deepEqual([status, results[0]?.status, notRun], ['error', 'unknown', ['20']]);
    await waitFor('the hook to be gone', async () => !(await isRunning(pid)));
  });
});

describe('as a non-root user', {
  skip: process.getuid?.() !== 0 && 'needs root, to be another',
}, () => {
  const run = async (hooks: TestHookFolder) => {
    await chmod(path.dirname(hooks.path), 0o755);
    const { stdout } = await promisify(execFile)(process.execPath, [fixture, hooks.path, '65534']);
    return JSON.parse(stdout) as {
      status: string;
      fault?: string;
      results: { code?: number; reason: string }[];
    };
  };

  test('an executable but unreadable binary runs, while such a script is an error', async () => {
    await using hooks = await createHookFolder();
    await copyFile('/bin/true', path.join(hooks.path, '10'));
    await chmod(path.join(hooks.path, '10'), 0o711);
    await hooks.add('20', 'exit 0', 0o711);
    const { status, results } = await run(hooks);
    assert.deepEqual([status, results[0]?.code, results.length], ['error', 0, 2]);
    assert.notEqual(results[1]?.code, 0);
  });

  test('a file that only other users can execute is ignored', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'exit 1', 0o700);
    assert.deepEqual(await run(hooks), { status: 'ok', results: [], notRun: [] });
  });

  test('an unreadable folder is an error, rather than being treated as empty', async () => {
    await using hooks = await createHookFolder();
    await hooks.add('10', 'exit 0');
    await chmod(hooks.path, 0o711);
    assert.equal((await stat(hooks.path)).mode & 0o777, 0o711);
    const { status, fault } = await run(hooks);
    assert.equal(status, 'error');
    assert.match(fault ?? '', /cannot list the hooks/u);
  });
});
