import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { tempDir } from '../support/temp.ts';
import type { FileResult } from './tally.ts';

/** Node.js refuses to run tests from a process that it believes is itself a test. */
const { NODE_TEST_CONTEXT, COLONNADE_REQUIRE_ALL, ...env } = process.env;

type Result = Omit<FileResult, 'failures'> & { failures: [string, unknown][] };

/** Returns the runner's result for a test file with this source. */
async function resultOf(text: string): Promise<Result> {
  await using dir = await tempDir('runner');
  await writeFile(
    path.join(dir.path, 'some.test.mjs'),
    `import { after, describe, test } from 'node:test';\n${text}`,
  );
  const fixture = path.join(import.meta.dirname, 'fixtures', 'run-files.ts');
  const { stdout, stderr } = spawnSync(process.execPath, [fixture, dir.path, 'some.test.mjs'], {
    env,
    encoding: 'utf8',
  });
  assert.ok(stdout, stderr);
  return JSON.parse(stdout)[0];
}

describe('runFile counts', { concurrency: 2 }, () => {
  it('tests but not their groups, and names a failure by its path', async () => {
    const result = await resultOf(`
      test('one', () => console.log('said'));
      describe('group', () => { test('two', () => {}); test('three', () => { throw new Error('broken'); }); });
    `);
    assert.equal(result.passed, 2);
    assert.deepEqual(result.failures, [['group > three', 'broken']]);
    assert.match(result.output, /^said$/m);
  });

  it('the processor time of the processes that a file starts', {
    skip: process.platform !== 'linux',
  }, async () => {
    const result = await resultOf(`
      import { execFileSync } from 'node:child_process';
      test('busy', () => void execFileSync(process.execPath, ['-e', 'while (process.cpuUsage().user < 3e5) JSON.stringify(Array(9999))']));
    `);
    assert.ok((result.processorMs ?? 0) >= 300, JSON.stringify(result));
    assert.equal(result.output, '');
  });

  it('skipped and todo tests separately', async () => {
    const result = await resultOf(
      `test('a', { skip: 'no server' }, () => {}); test('b', { todo: 'soon' }, () => {});
       describe('c', { skip: 'no server' }, () => { test('d', () => {}); });`,
    );
    assert.equal(result.passed, 0);
    assert.deepEqual(result.failures, []);
    assert.deepEqual(result.skips, [
      { name: 'a', reason: 'no server' },
      { name: 'b', reason: 'to do soon' },
      { name: 'c', reason: 'no server' },
    ]);
  });

  const wrong = {
    'a file that throws while it loads': [`throw new Error('at load');`, 0],
    'a file without a test': ['', 0],
    'a file that ends itself before its tests have run': [
      `test('a', () => {}); test('b', () => process.exit(0));`,
      0,
    ],
    'a file that is killed': [`test('a', () => process.kill(process.pid, 'SIGKILL'));`, 0],
    'a hook that throws': [`test('a', () => {}); after(() => { throw new Error('late'); });`, 1],
    'an error after the test has ended': [
      `test('a', () => void setTimeout(() => { throw new Error('late'); }, 5)); test('b', () => new Promise((r) => setTimeout(r, 50)));`,
      2,
    ],
  } as const;
  for (const [what, [text, passed]] of Object.entries(wrong)) {
    it(`${what} as failed`, async () => {
      const result = await resultOf(text);
      assert.equal(result.failures.length, 1, JSON.stringify(result));
      assert.equal(result.passed, passed);
    });
  }
});

describe('npm test', () => {
  it('ends with a count even when it cannot start', () => {
    const run = path.join(import.meta.dirname, '..', 'run.ts');
    const { status, stdout } = spawnSync(process.execPath, [run, 'no-such-test'], { env, encoding: 'utf8' });
    assert.equal(status, 1);
    assert.match(stdout, /^0 passed, 1 failed\n$/m);
  });
});
