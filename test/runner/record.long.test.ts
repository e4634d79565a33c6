import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { checkTestResults } from '../../scripts/release/check-results.ts';
import { buildTestSource, createFixtureTree } from './fixture-tree.ts';
import { RESULTS_FILE, readResults } from './results.ts';

const A = 'test/a.soak.test.ts';
const B = 'test/b.soak.test.ts';
const C = 'test/c.soak.test.ts';
const HANGS = buildTestSource('if (process.env.HANG) await new Promise(() => setInterval(() => {}, 1000));');

const readOutcomes = async (root: string) =>
  Object.fromEntries([...(await readResults(root)).values()].map(({ file, outcome }) => [file, outcome]));

describe('the soak run', () => {
  for (const signal of ['SIGKILL', 'SIGINT'] as const) {
    it(`resumes after ${signal}, and loses only the file that was running`, async () => {
      await using tree = await createFixtureTree({ [A]: buildTestSource(), [B]: HANGS });
      const { child, result } = tree.start(['--soak'], { HANG: '1' });
      try {
        await waitFor('the first result', async () => (await readResults(tree.root)).size > 0, {
          limitMs: 120_000,
        });
      } finally {
        child.kill(signal);
      }
      assert.notEqual((await result).status, 0);
      assert.deepEqual(await readOutcomes(tree.root), { [A]: 'passed' });

      // Committing the results doesn't change the code that they are about.
      await tree.commit();
      const resumed = await tree.run('--soak', '--resume');
      assert.deepEqual([resumed.status, resumed.ran], [0, [B]], resumed.stderr);
      assert.deepEqual(await readOutcomes(tree.root), { [A]: 'passed', [B]: 'passed' });
    });
  }

  it('records what happened, and repeats whatever did not pass', async () => {
    const files = {
      [A]: buildTestSource(),
      [B]: buildTestSource('throw 1;'),
      [C]: buildTestSource('', '{ skip: true }'),
    };
    await using tree = await createFixtureTree(files);
    assert.equal((await tree.start(['--soak'], { COLONNADE_TEST_SEED: '77' }).result).status, 1);
    assert.deepEqual(await readOutcomes(tree.root), { [A]: 'passed', [B]: 'failed', [C]: 'skipped' });
    const { at, seconds, cpuSeconds, ...rest } = (await readResults(tree.root)).get(`${A} soak`) ?? {};
    const expected = {
      file: A,
      suite: 'soak',
      outcome: 'passed',
      version: '1.0.0',
      commit: tree.firstCommit,
      seed: 77,
    };
    assert.deepEqual(rest, expected);
    assert.equal(typeof seconds, 'number');
    assert.equal(typeof cpuSeconds, process.platform === 'linux' ? 'number' : 'undefined');
    assert.deepEqual((await checkTestResults(tree.root)).lines.slice(0, 3), [
      'Still to pass in npm run test:soak:',
      `  ${B}: failed with seed 77`,
      `  ${C}: skipped some tests`,
    ]);

    await tree.commit({ [B]: buildTestSource(), [C]: buildTestSource() });
    assert.deepEqual((await tree.run('--soak', '--missing')).ran, [B, C]);
    // Only A passed on earlier code.
    assert.deepEqual((await tree.run('--soak', '--resume')).ran, [A]);
    const done = await tree.run('--soak', '--resume');
    assert.deepEqual([done.status, done.ran], [0, []]);
  });

  it('keeps the seed of a failure until the file passes with it', async () => {
    const dependsOnSeed = buildTestSource(`if (process.env['COLONNADE_TEST_SEED'] === '7700000') throw 1;`);
    await using tree = await createFixtureTree({ [A]: dependsOnSeed });
    await tree.start(['--soak'], { COLONNADE_TEST_SEED: '7700000' }).result;
    assert.equal((await tree.run('--soak', '--missing')).status, 1);
    assert.equal((await checkTestResults(tree.root)).lines[1], `  ${A}: failed with seed 7700000`);

    await tree.commit({ [A]: buildTestSource() });
    assert.match((await tree.run('--soak')).stdout, /^seed 7700000 for /mu);
    assert.doesNotMatch((await tree.run('--soak')).stdout, /7700000/u);
  });

  it('stops at its budget without claiming success', async () => {
    await using tree = await createFixtureTree({ [A]: buildTestSource(), [B]: buildTestSource() });
    const first = await tree.run('--soak', '--budget', '0.001');
    assert.deepEqual([first.status, first.ran], [2, [A]]);
    assert.match(first.stdout, /^unfinished: 1 of 2 files did not start\. To continue, use --resume\.$/mu);
    const second = await tree.run('--soak', '--budget', '0.001', '--resume');
    assert.deepEqual([second.status, second.ran], [0, [B]]);
  });

  it('keeps the results of shards that run in one checkout at the same time', async () => {
    await using tree = await createFixtureTree({
      [A]: buildTestSource(),
      [B]: buildTestSource(),
      [C]: buildTestSource(),
    });
    const shards = await Promise.all(['1/2', '2/2'].map((shard) => tree.run('--soak', '--shard', shard)));
    assert.deepEqual(
      shards.map(({ ran }) => ran),
      [[A, C], [B]],
    );
    assert.equal((await checkTestResults(tree.root)).isComplete, true);
  });

  it('does not credit a commit with uncommitted changes, even those made during the run', async () => {
    const edits = buildTestSource(`(await import('node:fs')).writeFileSync('new.txt', '');`);
    await using tree = await createFixtureTree({ [A]: edits, [B]: buildTestSource() });
    await tree.run('--soak', A);
    assert.match((await tree.run('--soak', B)).stderr, /will not count for a release/u);
    assert.deepEqual((await checkTestResults(tree.root)).lines.slice(1, 3), [
      `  ${A}: ran with uncommitted changes`,
      `  ${B}: ran with uncommitted changes`,
    ]);
    assert.deepEqual((await tree.run('--soak', '--resume')).ran, [A]);
  });

  it('records nothing when a pattern leaves tests out', async () => {
    await using tree = await createFixtureTree({
      [A]: `${buildTestSource()} test('two', () => { throw 1; });`,
    });
    const { stderr } = await tree.start(['--soak'], { NODE_OPTIONS: '--test-name-pattern=one' }).result;
    assert.match(stderr, /no results are recorded, because --test-name-pattern/u);
    assert.equal((await readResults(tree.root)).size, 0);
  });
});

it('a release needs one result for each file, from the soak run at the current version', async () => {
  const quick = 'test/quick.test.ts';
  const long = 'test/slow.long.test.ts';
  await using tree = await createFixtureTree({
    [quick]: buildTestSource(),
    [long]: buildTestSource(),
  });
  const listMissingResults = async () => {
    const { isComplete, lines } = await checkTestResults(tree.root);
    const files = lines.filter((line) => line.startsWith('  test/')).map((line) => line.trim());
    assert.equal(isComplete, files.length === 0);
    return files;
  };
  assert.equal((await tree.run()).status, 0);
  assert.equal(existsSync(path.join(tree.root, RESULTS_FILE)), false, 'npm test records only on request');

  await tree.run('--record');
  assert.deepEqual(await listMissingResults(), [`${quick}: no result`, `${long}: no result`]);
  assert.deepEqual((await tree.run('--soak', quick)).ran, [quick]);
  assert.deepEqual((await tree.run('--soak', '--missing')).ran, [long]);
  assert.deepEqual(await listMissingResults(), []);
  const longRun = await tree.run('--long', '--missing');
  assert.deepEqual([longRun.status, longRun.ran], [0, []]);

  await tree.commit({
    'packages/a/src/a.ts': '',
    'packages/a/README.md': '',
    'packages/a/test/helper.ts': '',
  });
  assert.deepEqual((await checkTestResults(tree.root)).lines, [
    `1 source file has changed since the oldest result (${quick}, commit ${tree.firstCommit}).`,
    'Every test file has passed since the version was raised to 1.0.0.',
  ]);

  await tree.commit({ 'package.json': '{"type":"module","version":"1.1.0"}' });
  assert.deepEqual(
    await listMissingResults(),
    [quick, long].map((file) => `${file}: last ran at version 1.0.0`),
  );
});
