// Release 0.6 broke seven kinds of scripts for 0.5 without naming them in its upgrade steps. The comparison must notice each.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { RELEASES } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';
import { compareRecordings } from './compare.ts';
import { recordScenario } from './record.ts';
import { DOWNTIME_SCENARIO } from './scenario/downtime.ts';
import { SALT_SCENARIO } from './scenario/salt.ts';
import { SHORT_SCENARIO } from './scenario/short.ts';
import type { Scenario } from './scenario/step.ts';

const BREAKING_CHANGES = new Map<Scenario, Record<string, RegExp>>([
  [
    SALT_SCENARIO,
    {
      'every orchestration fails after an export':
        /^an orchestration, after the export > exit: changed from 0 to 1/u,
      'a property that is added to an inventory reaches no pillar':
        /with an added property > stdout > pillar > switch: lost "sw-4"/u,
      'an unplaced host fails the wait for a rollout': /with an unplaced host > exit: changed from 0 to 5/u,
    },
  ],
  [
    SHORT_SCENARIO,
    {
      'a disabled refresh hook is no longer a problem':
        /refresh hook disabled > stdout > problems: lost .*50-salt-refresh-pillar/u,
      'a terminal shows no token row':
        /^token create .*on a terminal > hasTokenRow: changed from true to false/u,
      'piped health has rows for idle readers': /^health > stdout: gained ".* 0 waiting"/u,
    },
  ],
  [
    DOWNTIME_SCENARIO,
    {
      'retention removes nothing after a weekend': /after a weekend > stdout > removed: changed from 2 to 0/u,
    },
  ],
]);

const skip = (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));

for (const [scenario, changes] of BREAKING_CHANGES)
  test(`"${scenario.name}" shows what 0.6 broke`, { skip }, async (t) => {
    const baseline = await recordScenario(scenario, RELEASES['0.5']);
    const differences = compareRecordings(baseline, await recordScenario(scenario, RELEASES['0.6']));
    for (const [name, pattern] of Object.entries(changes))
      await t.test(name, () =>
        assert.ok(
          differences.some((difference) => pattern.test(difference)),
          differences.join('\n'),
        ),
      );
  });
