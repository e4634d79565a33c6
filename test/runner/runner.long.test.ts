import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import { tempDir } from '@colonnade/test-support/temp';
import type { FileResult } from './tally.ts';

/** Node.js refuses to run tests from a process that it believes is itself a test. */
const { NODE_TEST_CONTEXT, COLONNADE_REQUIRE_ALL, ...env } = process.env;

type Result = Omit<FileResult, 'failures'> & { failures: [string, unknown][] };

/** Returns the runner's results for test files with these sources, which share a process. */
async function runSources(sources: readonly string[], limitMs = 300_000): Promise<Result[]> {
  await using dir = await tempDir('runner');
  const files = sources.map((_, index) => `${index}.test.mjs`);
  const imports = "import { after, beforeEach, describe, mock, test } from 'node:test';";
  for (const [index, file] of files.entries())
    await writeFile(path.join(dir.path, file), imports + sources[index]);
  const fixture = path.join(import.meta.dirname, 'fixtures', 'run-files.ts');
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [fixture, dir.path, String(limitMs), ...files],
    { env },
  );
  return JSON.parse(stdout);
}

const runSource = async (text: string) => (await runSources([text]))[0] as Result;
const toCounts = (results: readonly Result[]) =>
  results.map(({ passed, failures }) => [passed, failures.length]);
const PASSES = "test('fine', () => {});";

describe('the runner counts', { concurrency: 2 }, () => {
  it('tests but not their groups, and names a failure by its path', async () => {
    const result = await runSource(`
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
    const result = await runSource(`
      import { execFileSync } from 'node:child_process';
      test('busy', () => void execFileSync(process.execPath, ['-e', 'while (process.cpuUsage().user < 3e5) JSON.stringify(Array(9999))']));
    `);
    assert.ok((result.processorMs ?? 0) >= 300, JSON.stringify(result));
    assert.equal(result.output, '');
  });

  it('skipped and todo tests separately', async () => {
    const result = await runSource(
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

  const brokenFiles = {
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
  for (const [label, [text, passed]] of Object.entries(brokenFiles)) {
    it(`${label} as failed`, async () => {
      const result = await runSource(text);
      assert.equal(result.failures.length, 1, JSON.stringify(result));
      assert.equal(result.passed, passed);
    });

    it(`${label} as the only failure in a shared process`, async () => {
      const [before, culprit, after] = toCounts(await runSources([PASSES, text, PASSES]));
      assert.deepEqual([before, culprit?.[1], after], [[1, 0], 1, [1, 0]]);
    });
  }
});

it('files that share a process keep their own hooks, mocks, results and output', async () => {
  const results = await runSources([
    `globalThis.seen = [];
     beforeEach(() => seen.push('each')); after(() => seen.push('after'));
     await new Promise((resolve) => setTimeout(resolve, 10));
     test('a', () => void mock.method(Date, 'now', () => DECLARED_LATER));
     const DECLARED_LATER = 0;`,
    `describe('group', () => test('b', () => { console.error('said'); throw new Error([seen, Date.now() > 0].join()); }));`,
    `test('c', { skip: 'no server' }, () => {});`,
  ]);
  assert.deepEqual(
    results.map(({ passed, failures, skips, output }) => [passed, failures, skips, output]),
    [
      [1, [], [], ''],
      [0, [['group > b', 'each,after,true']], [], 'said\n'],
      [0, [], [{ name: 'c', reason: 'no server' }], ''],
    ],
  );
});

for (const [label, body] of Object.entries({ fails: "throw new Error('no')", exits: 'process.exit(0)' })) {
  it(`a late error counts against its file even if a neighbor ${label}`, async () => {
    const late = `test('a', () => void setTimeout(() => { throw new Error('late'); }, 20));`;
    const results = await runSources([late, PASSES, `test('b', () => { ${body}; });`]);
    assert.deepEqual(toCounts(results).flat(), [1, 1, 1, 0, 0, 1]);
  });
}

it('a test that waits for an unreferenced timer does not end the shared process', async () => {
  const waits = `test('a', () => new Promise((resolve) => setTimeout(resolve, 50).unref()));`;
  assert.deepEqual(toCounts(await runSources([waits, PASSES])).flat(), [1, 0, 1, 0]);
});

describe('a hung file is stopped and named, and its neighbors still run', { concurrency: true }, () => {
  const hangs = {
    'keeps printing': `test('stuck', () => new Promise(() => setInterval(console.log, 500)));`,
    'blocks and ignores SIGTERM': `process.on('SIGTERM', () => {}); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`,
    'leaves a timer running': `test('leaks', () => void setInterval(() => {}, 1000));`,
  };
  for (const [label, text] of Object.entries(hangs)) {
    it(`if it ${label}`, async () => {
      const results = await runSources([PASSES, text, PASSES], 15_000);
      const [before, culprit, after] = toCounts(results);
      assert.deepEqual([before, culprit?.[1], after], [[1, 0], 1, [1, 0]]);
      assert.match(String(results[1]?.failures[0]), /hadn't ended after 15 s/u);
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
