import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createFixtureTree } from './fixture-tree.ts';
import { parseRunOptions } from './options.ts';
import { planRun } from './plan.ts';
import { parseResults, RESULTS_FILE, type RecordedResult } from './results.ts';

const skip = skipWithoutPrograms('git');

const toFileName = (letter: string) => `test/${letter}.soak.test.ts`;
const emptyFiles = (letters: string) =>
  Object.fromEntries([...letters].map((letter) => [toFileName(letter), '']));

function buildResultLine(letter: string, overrides: Partial<RecordedResult> = {}): string {
  const defaults = {
    suite: 'soak',
    at: '2030-01-01T00:00:00Z',
    outcome: 'passed',
    version: '1.0.0',
    commit: 'abc',
  };
  return `${JSON.stringify({ file: toFileName(letter), ...defaults, seed: 1, seconds: 1, ...overrides })}\n`;
}

async function planBatches(root: string, ...args: string[]): Promise<string[]> {
  const { batches } = await planRun(root, parseRunOptions(['--soak', ...args]));
  return batches.map((batch) => batch.map((file) => file[5]).join(''));
}

test('shards split the committed times evenly, and stay the same while results come in', {
  skip,
}, async () => {
  const times = Object.entries({ a: 10, b: 100, c: 50, d: 40 }).map(([letter, seconds]) =>
    buildResultLine(letter, { seconds }),
  );
  await using tree = await createFixtureTree({ ...emptyFiles('abcd'), [RESULTS_FILE]: times.join('') });
  const split = () => Promise.all(['1/2', '2/2'].map((shard) => planBatches(tree.root, '--shard', shard)));
  assert.deepEqual(await split(), [['b'], ['cda']]);
  await tree.write({ [RESULTS_FILE]: buildResultLine('a', { seconds: 900 }) });
  assert.deepEqual(await split(), [['b'], ['cda']]);
  assert.deepEqual(await planBatches(tree.root, '--shard', '5/5'), []);
});

test('hosts share the machine unless they are timed, Kubernetes files share a batch, and failures come last', {
  skip,
}, async () => {
  await using tree = await createFixtureTree({
    ...emptyFiles('abc'),
    'test/deploy/kubernetes/cluster.ts': "import '../../support/kubeadm/cluster.ts';",
    [toFileName('h')]: "import './deploy/hosts.ts';",
    [toFileName('i')]: "import './support/kubeadm/cluster.ts';",
    [toFileName('j')]: "import './deploy/traffic.ts';",
    [toFileName('k')]: "import './deploy/kubernetes/cluster.ts';",
    [toFileName('l')]: "import './deploy/kubernetes/cluster.ts';",
    [RESULTS_FILE]: buildResultLine('a', { outcome: 'failed' }),
  });
  assert.deepEqual(await planBatches(tree.root), ['abch', 'kl', 'i', 'j']);
  assert.deepEqual(await planBatches(tree.root, '--resume'), ['bch', 'kl', 'i', 'j', 'a']);
});

test('everyday files share a process in the soak run, except one that keeps the seed of its failure', {
  skip,
}, async () => {
  const files = ['a', 'b', 'c'].map((name) => `test/x/${name}.test.ts`);
  await using tree = await createFixtureTree({
    ...Object.fromEntries(files.map((file) => [file, ''])),
    [RESULTS_FILE]: buildResultLine('b', { file: 'test/x/b.test.ts', outcome: 'failed' }),
  });
  const { group } = await planRun(tree.root, parseRunOptions(['--soak']));
  assert.deepEqual(group(files), [[files[0], files[2]], [files[1]]]);
});

test('a run that starts in a workspace plans only its tests', { skip }, async (t) => {
  await using tree = await createFixtureTree({ 'packages/a/a.test.ts': '', 'packages/ab/b.test.ts': '' });
  t.mock.method(process, 'cwd', () => `${tree.root}/packages/a`);
  const { batches } = await planRun(tree.root, parseRunOptions([]));
  assert.deepEqual(batches.flat(), ['packages/a/a.test.ts']);
});

test('when results are concatenated, the latest one for a file counts', () => {
  const lines = [
    buildResultLine('a'),
    buildResultLine('a', { at: '2030-01-02T00:00:00Z', outcome: 'failed' }),
  ];
  for (const text of [lines.join(''), lines.toReversed().join('')]) {
    assert.deepEqual(
      [...parseResults(text).values()].map(({ outcome }) => outcome),
      ['failed'],
    );
  }
  assert.throws(
    () => parseResults(`${buildResultLine('a')}<<<<<<< HEAD\n`),
    /results\.jsonl:2 is not a test result/u,
  );
});

test('an invalid budget or shard is refused', () => {
  for (const option of ['--budget=0', '--budget=1h', '--shard=0/2', '--shard=3/2', '--shard=2']) {
    assert.throws(() => parseRunOptions([option]), /must .*, but it is "/u, option);
  }
});
