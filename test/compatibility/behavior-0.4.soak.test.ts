// Release 0.5 broke six kinds of scripts for 0.4. The comparison must notice each, and COMPATIBILITY=0.4 must undo them.
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { RELEASES } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';
import { compareRecordings } from './compare.ts';
import { type Recording, recordScenario } from './record.ts';
import { DAILY_WORK, MONITORING, REVIEWS, SHORT_SCENARIO } from './scenario/short.ts';
import { THIS_VERSION } from './shell.ts';

const SCENARIO = {
  ...SHORT_SCENARIO,
  name: 'since-0.4',
  // 0.6 raised these defaults.
  settings: { EVENTS_PER_MINUTE: '600', EVENTS_MAX_MIB: '256' },
  steps: [...DAILY_WORK, ...REVIEWS, ...MONITORING],
};

const BREAKING_CHANGES: Readonly<Record<string, readonly RegExp[]>> = {
  'a hook that checks the names of pillars rejects minions': [
    /pillar\.json: gained "colonnade:collections"/u,
    /checks the names of pillars > exit: changed from 0 to 5/u,
  ],
  'piped health loses rows': [
    /^health > stdout: lost "EVENTS_EXTERNAL\/hook-runner {2}0 waiting"/u,
    /^health > stdout: lost "token <id> {2}expires/u,
  ],
  "a hook's library is a problem": [/problems: gained .*common\.sh is skipped/u],
  'a proposed move has no row for its source': [/^proposal list --json > .*"delete"/u],
  'a failed generation has no series': [/lost "colonnade_health_problem\{.*check=\\"generation/u],
  'a refactoring affects minions': [
    /^plan --json.* > affected: changed from 0 to 1/u,
    /^the files in rendered > /u,
  ],
};

/** The other changes of 0.5 and 0.6, which the setting doesn't cover. */
const NOT_RESTORED = [
  /^inventory send > stdout: gained "digest /u,
  /^health > stdout: gained "(?:minions|tokens) /u,
  /with a library among the hooks > .*warnings: gained .*common\.sh is skipped/u,
  /^GET \/limits .* > recipesPerMinion: changed/u,
  /with a rejected minion .*"title":"(?:The last generation failed|One minion keeps its old policies)"/u,
];

describe('compared with release 0.4', { skip: await skipWithout('nats', 'redis') }, () => {
  let baseline: Recording;
  before(async () => {
    baseline = await recordScenario(SCENARIO, RELEASES['0.4']);
  });

  test('release 0.5 has its known breaks', async (t) => {
    const differences = compareRecordings(baseline, await recordScenario(SCENARIO, RELEASES['0.5']));
    for (const [name, patterns] of Object.entries(BREAKING_CHANGES))
      await t.test(name, () => {
        assert.deepEqual(
          patterns.filter((pattern) => !differences.some((difference) => pattern.test(difference))),
          [],
        );
      });
  });

  test('this version has none of them with COMPATIBILITY=0.4', async () => {
    const differences = compareRecordings(
      baseline,
      await recordScenario(SCENARIO, THIS_VERSION, { settings: { COMPATIBILITY: '0.4' } }),
    );
    assert.deepEqual(
      differences.filter((difference) => !NOT_RESTORED.some((pattern) => pattern.test(difference))),
      [],
    );
  });
});
