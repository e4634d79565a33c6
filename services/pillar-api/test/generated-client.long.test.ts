import assert from 'node:assert/strict';
import { copyFile, symlink } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { ensureNpmPackages } from '@colonnade/test-support/npm-packages';
import { startTestStack } from '@colonnade/test-support/stack';
import { setUpClientProject } from './generated-client/project.ts';

const PINS = ['openapi-typescript@7.13.0', 'openapi-fetch@0.17.0', 'typescript@5.9.3'];
const OUR_MODULES = path.join(import.meta.dirname, '../../../node_modules');
const TYPE_CHECK = [
  path.join(OUR_MODULES, 'typescript/bin/tsc'),
  '--noEmit',
  '--strict',
  '--skipLibCheck',
  '--module',
  'nodenext',
  '--types',
  'node',
  '--typeRoots',
  path.join(OUR_MODULES, '@types'),
];

test('a generated TypeScript client creates a pillar, and publishes and receives events', {
  timeout: 600_000,
}, async () => {
  const modules = await ensureNpmPackages('openapi-client', PINS);
  await using world = await startTestStack({ exchangePort: 0 });
  const { dir, documentUrl, run, saveExample } = await setUpClientProject(world.stack);
  const runNode = async (...args: string[]) => (await run(process.execPath, ...args)).stdout;
  await symlink(modules, path.join(dir, 'node_modules'));
  await runNode('node_modules/.bin/openapi-typescript', documentUrl, '-o', 'colonnade.d.ts');

  await copyFile(new URL('generated-client/program.mts', import.meta.url), path.join(dir, 'program.mts'));
  await runNode(...TYPE_CHECK, 'program.mts');
  assert.equal(await runNode('program.mts'), 'batched binary short structured\n');

  await saveExample('automation/events.md', 'ts', 'shop.mts');
  await runNode(...TYPE_CHECK, 'shop.mts');
  assert.match(await runNode('shop.mts'), /^order\.placed \{ total: 42 \}/u);
});
