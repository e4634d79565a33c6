import { test } from 'node:test';
import { RELEASES, unpackRelease } from '@colonnade/test-support/releases';
import { findSaltSkipReason } from './full-stack.ts';
import { runTrees } from './run-trees.ts';

test('an exported tree gives a host Salt’s pillar or an error', {
  skip: await findSaltSkipReason(),
  timeout: 3_600_000,
}, async () => {
  await runTrees('test_stops.py', 29, { '0.5': await unpackRelease(RELEASES['0.5']) });
});
