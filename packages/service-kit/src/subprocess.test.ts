import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runProgram, runProgramOrThrowSync, runProgramSync } from './subprocess.ts';

for (const run of [runProgram, runProgramSync]) {
  test(`${run.name} passes on the input, folder and environment, and returns what came back`, async () => {
    const input = Buffer.from([0, 255, 10]);
    const script = '/bin/cat; echo "$PWD $GREETING:$HOME" >&2; exit 3';
    const result = await run('/bin/sh', ['-c', script], { input, cwd: '/', env: { GREETING: 'olá' } });
    assert.deepEqual(result, {
      exitCode: 3,
      signal: null,
      error: undefined,
      stdout: input,
      stderr: '/ olá:\n',
    });
  });

  test(`${run.name} reports a missing program`, async () => {
    const { exitCode, error } = await run('/no/such/program', [], { input: 'text' });
    assert.equal(exitCode, null);
    assert.equal(error?.code, 'ENOENT');
  });

  test(`${run.name} keeps the exit code of a program that ignores its input`, async () => {
    const { exitCode } = await run('sh', ['-c', 'exit 4'], { input: Buffer.alloc(4 * 2 ** 20) });
    assert.equal(exitCode, 4);
  });

  test(`${run.name} doesn't leave a program waiting for input`, async () => {
    assert.equal((await run('cat', [])).exitCode, 0);
    assert.equal((await run('cat', [], { input: '' })).exitCode, 0);
  });

  test(`${run.name} stops a program at its time limit`, async () => {
    const { exitCode, signal } = await run('sleep', ['600'], { timeoutMs: 20 });
    assert.equal(exitCode, null);
    assert.equal(signal, 'SIGTERM');
  });
}

test('output over the limit is a failure, even if the program has already succeeded', async () => {
  const options = { maxOutputBytes: 3 };
  assert.equal((await runProgram('printf', ['abc'], options)).exitCode, 0);
  for (const program of ['printf', 'yes']) {
    const { exitCode, error } = await runProgram(program, ['abcd'], options);
    assert.equal(exitCode, null);
    assert.equal(error?.code, 'ENOBUFS');
  }
});

test("runProgramOrThrowSync throws with the program's message", () => {
  assert.equal(runProgramOrThrowSync('printf', ['$HOME']), '$HOME');
  assert.throws(
    () => runProgramOrThrowSync('sh', ['-c', 'echo broken >&2; exit 1'], { isQuiet: true }),
    /\nbroken\n/u,
  );
});
