import { test } from 'node:test';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { RELEASES, unpackRelease } from '@colonnade/test-support/releases';
import { findSaltSkipReason } from './full-stack.ts';
import { runTrees } from './run-trees.ts';

test('exported trees are right for new minions and compatible with earlier exports', {
  skip: await findSaltSkipReason(),
  timeout: 3_600_000,
}, async () => {
  const releases = {
    '0.2': isSoakTest ? await unpackRelease(RELEASES['0.2']) : null,
    '0.3': isSoakTest ? await unpackRelease(RELEASES['0.3']) : null,
    '0.4': isSoakTest ? await unpackRelease(RELEASES['0.4']) : null,
  };
  await runTrees('test_trees.py', 36, releases);
});
