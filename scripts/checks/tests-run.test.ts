import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildTestSource, createFixtureTree } from '../../test/runner/fixture-tree.ts';
import { skipWithoutPrograms } from '../../test/support/programs.ts';
import { checkTestsRun } from './tests-run.ts';

const skip = skipWithoutPrograms('git');

const PYTHON = 'class Some(TestCase):\n    def test_one(self):\n        pass\n';

test('finds every kind of test that no script runs', { skip }, async () => {
  const overlooked = {
    'docs/elsewhere.test.ts': buildTestSource(),
    'test/other.spec.ts': '',
    'test/other.test.mjs': '',
    'test/misnamed.tests.ts': buildTestSource(),
    'test/only-types.ts': buildTestSource(),
    'test/commented.ts': "soakTest('a variation', () => {});",
    'test/property.ts': 'fc.assert(property);',
    'test/python/test_forgotten.py': PYTHON,
    'test/go/main_test.go': '',
    'test/rules.test.yaml': '',
  };
  const files = {
    ...overlooked,
    'test/a.test.ts': [
      "import './steps.ts';",
      "import type { Some } from './only-types.ts';",
      "// import './commented.ts';",
      "run('test_listed');",
    ].join('\n'),
    'test/steps.ts': `await import(\`./parts/\${name}\`);`,
    'test/parts/one.ts': buildTestSource(),
    'test/python/test_listed.py': PYTHON,
    'test/python/support.py': 'def start():\n    pass\n',
    'test/runner.ts': "import { run } from 'node:test';",
  };
  await using tree = await createFixtureTree(files);
  const problems = await checkTestsRun(tree.root, Object.keys(files));
  assert.deepEqual(
    problems.map((problem) => problem.split(':')[0]),
    Object.keys(overlooked),
  );
});

test('a soak test in a helper fails the check until a test file imports it', {
  skip,
}, async () => {
  const files = {
    'test/a.test.ts': '',
    'test/steps.ts': "soakTest('a variation', () => {});",
  };
  await using tree = await createFixtureTree(files);
  const check = () => checkTestsRun(tree.root, Object.keys(files));
  assert.match((await check()).join(), /^test\/steps\.ts: no test file imports these tests/u);
  await tree.write({ 'test/a.test.ts': "import './steps.ts';" });
  assert.deepEqual(await check(), []);
});
