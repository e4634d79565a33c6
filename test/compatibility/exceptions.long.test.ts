import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXCEPTIONS } from './exceptions.ts';
import { BROAD_SCENARIO } from './scenario/broad.ts';
import { DEPLOY_FILES_SCENARIO } from './scenario/deploy-files.ts';
import { HOST_STEPS } from './scenario/host.ts';
import { SALT_SCENARIO } from './scenario/salt.ts';
import { UPGRADE_SCENARIO } from './scenario/upgrade.ts';

test('every exception names steps that exist', () => {
  const scenarios = [BROAD_SCENARIO, DEPLOY_FILES_SCENARIO, SALT_SCENARIO, UPGRADE_SCENARIO];
  const names = [...scenarios.flatMap(({ steps }) => steps), ...HOST_STEPS].map(({ name }) => name);
  assert.deepEqual(
    EXCEPTIONS.flatMap(({ step, nearestCase }) => [step, nearestCase]).filter(
      (name) => !names.includes(name),
    ),
    [],
  );
});
