import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { buildTestSource, createFixtureTree } from './fixture-tree.ts';

const SERVICE = `const role: string | undefined = process.argv[2];
if (role === 'admin') {
  console.log('allowed');
} else {
  console.log('refused');
}
`;
const START_SERVICE = `const { execFileSync } = await import('node:child_process');
execFileSync(process.execPath, ['services/shop/src/main.ts', 'admin'], { env: {} });`;

test('coverage includes a spawned service and unused files, even if a test fails', async () => {
  await using tree = await createFixtureTree({
    'services/shop/src/main.ts': SERVICE,
    'services/shop/src/main.test.ts': buildTestSource(START_SERVICE),
    'services/shop/src/broken.test.ts': buildTestSource("throw new Error('broken');"),
    'packages/cart/src/index.ts': 'export const size = 1;\n',
    'packages/cart/src/index.test.ts': buildTestSource("await import('./index.ts');"),
  });
  const { status, stdout, stderr } = await tree.run('--coverage', '--record', 'services/shop');
  assert.match(stdout, /^Lines .* 4\/7 /mu, stdout + stderr);
  assert.match(stdout, /\n1 passed, 1 failed\n$/u);
  assert.equal(status, 1);
  const lcov = await readFile(path.join(tree.root, 'coverage', 'lcov.info'), 'utf8');
  assert.deepEqual(lcov.match(/^(?:SF:.+|DA:\d+,0)$/gmu), [
    'SF:packages/cart/src/index.ts',
    'DA:1,0',
    'SF:services/shop/src/main.ts',
    'DA:5,0',
    'DA:6,0',
  ]);
  assert.ok(existsSync(/^coverage by file: (.+)$/mu.exec(stdout)?.[1] ?? ''));
  assert.ok(!existsSync(path.join(tree.root, 'test', 'results.jsonl')));
});
