import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { ageThreeYears } from './age-three-years.ts';

test('the same years catch 0.5.0, which refuses a new host without a warning', async (t) => {
  const release = await installRelease(RELEASES['0.5']);
  const { startStack } = await import(path.join(release, 'packages/embedded/src/stack.ts'));
  await assert.rejects(
    ageThreeYears(t, { start: startStack, env: { MINIONS_PER_MASTER: '5' } }),
    /worker-4 was refused, although the last health report was clean/u,
  );
});
