import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { runInTerminal } from '@colonnade/test-support/terminal';

const ERASE = '\r\u001b[K';
/** Long enough for the line to appear on an idle machine, if something wrongly lets it. */
const SILENCE_MS = 1600;

const PRELUDE = `
  import { readSync } from 'node:fs';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { createProgress, pauseProgress } from '@colonnade/service-kit/progress';
  import { runProgram } from '@colonnade/service-kit/subprocess';
  import { showProgressLine } from '../src/terminal/progress-line.ts';
  using line = showProgressLine(process.env);
  using progress = createProgress();
`;

/** @param options.answersAt ends the input when this appears, so that no test depends on the machine's speed */
async function run(body: string, { answersAt = '', suffix = '', term = 'xterm', keepsProgress = true } = {}) {
  const { code, missed, output } = await runInTerminal(
    ['sh', '-c', `"$0" --input-type=module -e "$1" ${suffix}`, process.execPath, PRELUDE + body],
    {
      env: { PATH: process.env.PATH, TERM: term },
      cwd: import.meta.dirname,
      columns: 40,
      steps: answersAt === '' ? [] : [{ expect: answersAt, send: '\u0004' }],
      keepsProgress,
    },
  );
  assert.deepEqual({ code, missed }, { code: 0, missed: 0 }, output);
  return output;
}

test('the progress line', { concurrency: true }, async (t) => {
  const blocked = `progress.update('3 of 9'); readSync(0, Buffer.alloc(1)); console.log('done');`;
  const staysAway = (name: string, body: string, expected: string, options = {}) =>
    t.test(name, async () => assert.equal(await run(`progress.update('x'); ${body}`, options), expected));
  const silence = `await sleep(${SILENCE_MS});`;
  await Promise.all([
    t.test('appears while the main thread is blocked, and is erased before the output', async () => {
      const output = await run(blocked, { answersAt: String.raw`3 of 9 \(\d+ s\)` });
      assert.ok(output.endsWith(` s)${ERASE}done\n`), JSON.stringify(output));
    }),
    t.test('is left out of what other tests see', async () => {
      assert.equal(await run(blocked, { answersAt: '3 of 9', keepsProgress: false }), 'done\n');
    }),
    t.test('appears in a command that describes no work, and is erased on exit', async () => {
      const output = await run(`process.stdin.on('end', () => process.exit()).resume(); await sleep(1e6);`, {
        answersAt: 'Working',
      });
      assert.ok(output.endsWith(` s)${ERASE}`), JSON.stringify(output));
    }),
    t.test('is escaped, and fits the terminal', async () => {
      const body = `progress.update('a\\nb' + 'c'.repeat(99)); readSync(0, Buffer.alloc(1));`;
      const lines = (await run(body, { answersAt: 'ccc' })).split(ERASE);
      assert.deepEqual(
        lines.filter((line) => line.length >= 40 || line.includes('\n')),
        [],
      );
    }),
    t.test('does not block the exit if its thread is ended while it draws', async () => {
      await run(`
        const { FLAG } = await import('../src/terminal/progress-painter.ts');
        process.getBuiltinModule('node:worker_threads').Worker = function (_source, { workerData }) {
          return { on: () => ({ unref() {} }), terminate: () => (workerData.canvas.flags[FLAG.lock] = 1) };
        };
        progress.update('x');
      `);
    }),
    t.test("does not erase age's question for a passphrase", async () => {
      await using dir = await tempDir('progress');
      const age = `#!/bin/sh\nexec >/dev/tty; printf a; sleep ${SILENCE_MS / 1000}; echo b; cat\n`;
      await writeFile(`${dir.path}/age`, age, { mode: 0o755 });
      const output = await run(`
        const { decryptBytes } = await import('../../deploy/src/backup/decryption.ts');
        process.env.PATH = ${JSON.stringify(`${dir.path}:`)} + process.env.PATH;
        progress.update('x');
        await decryptBytes({ signal: new AbortController().signal, recoveryKey: '/dev/null' }, Buffer.alloc(0), 'it');
      `);
      assert.match(output, /ab\n/u);
    }),
    staysAway('stays out of a pipeline', `${silence} console.log('a');`, 'a\n', { suffix: '| cat' }),
    staysAway('stays off a dumb terminal', silence, '', { term: 'dumb' }),
    ...Object.entries({
      'an unfinished line': `process.stdout.write('a'); ${silence} console.log('b');`,
      'a pause': `using pause = pauseProgress(); console.log('a'); ${silence} console.log('b');`,
      'an editor': `await runProgram('sh', ['-c', 'printf a; sleep ${SILENCE_MS / 1000}; echo b'], { attachTo: 'terminal' });`,
    }).map(([name, body]) =>
      t.test(`does not interrupt ${name}`, async () => {
        assert.match(await run(`progress.update('x'); ${body}`), /a\n?b\n/u);
      }),
    ),
  ]);
});
