import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { testAgainstLastRelease } from './last-release.ts';
import { BROAD_SCENARIO, OMITTED_COMMAND_GROUPS } from './scenario/broad.ts';
import { HOST_STEPS } from './scenario/host.ts';

test('each command group of the last release has a step, or a reason in OMITTED_COMMAND_GROUPS', async () => {
  const reference = await readFile(
    path.join(await installRelease(LAST_RELEASE), 'docs/reference/cli.md'),
    'utf8',
  );
  const groups = new Set(reference.match(/(?<=^\| `colonnade )[a-z-]+/gmu));
  const usedGroups = new Set([...BROAD_SCENARIO.steps, ...HOST_STEPS].map(({ name }) => name.split(' ')[0]));
  assert.deepEqual([...groups.difference(usedGroups)].sort(), Object.keys(OMITTED_COMMAND_GROUPS).sort());
});

testAgainstLastRelease(BROAD_SCENARIO);
