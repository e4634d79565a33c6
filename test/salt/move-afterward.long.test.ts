import { test } from 'node:test';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { RELEASES, unpackRelease } from '@colonnade/test-support/releases';
import { findSaltSkipReason } from './full-stack.ts';
import { runTrees } from './run-trees.ts';

test('after an export, placing a host or editing a value goes right, or says why not', {
  skip: await findSaltSkipReason(),
  timeout: 3_600_000,
}, async () => {
  const release = isSoakTest ? await unpackRelease(RELEASES['0.6']) : null;
  await runTrees('test_afterward.py', 14, { '0.6': release });
});
