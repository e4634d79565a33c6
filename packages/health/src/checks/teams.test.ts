import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Subscription, Team } from '@colonnade/contracts';
import { checkTeams } from './teams.ts';

const buildTeam = (fields: Partial<Team>): Team => ({
  collections: [],
  minions: [],
  services: [],
  uses: [],
  secret_refs: [],
  ...fields,
});
const PARENTS = new Map([
  ['linux', undefined],
  ['web', 'linux'],
  ['shop', 'web'],
  ['cart', 'shop'],
  ['db', 'linux'],
]);
const web = buildTeam({ collections: ['web', 'shop'], services: ['web-*'], uses: ['db', 'env:prod'] });

test("warns about a missing collection, and about one inside another team's", () => {
  const check = (other: Partial<Team>) =>
    checkTeams({ web, other: buildTeam(other) }, PARENTS, [], []).map(({ warning }) => warning);
  assert.deepEqual(check({ collections: ['db'], uses: ['shop'] }), []);
  assert.match(
    String(check({ collections: ['wbe'], uses: ['gone'] })),
    /other names the collections wbe, gone, /u,
  );
  assert.match(
    String(check({ collections: ['cart'] })),
    /^The collection cart of the team other is inside shop, so the team web/u,
  );
});

test('warns about a pattern that matches no master', () => {
  const check = (...minions: string[]) =>
    checkTeams({ web: buildTeam({ minions }) }, PARENTS, ['salt-east', 'salt-west'], []).map(
      ({ warning }) => warning,
    );
  assert.deepEqual(check('salt-west/web-*', 'salt-*/shop-1', '*/www-*'), []);
  assert.match(
    String(check('salt-east/web-*', 'salt-wets/web-*')),
    /^The team web has the pattern salt-wets\/web-\*, which matches no master\./u,
  );
  assert.match(String(check('a/web-1', 'b*/web-2')), /the patterns a\/web-1, b\*\/web-2, which match no/u);
});

test("warns about a subscription that can receive more than its service's team may read", () => {
  const isWarned = (service: string, wants: Subscription, team?: string) =>
    checkTeams({ web }, PARENTS, [], [{ service, wants, team }]).length > 0;
  const events = ['pillar.*'];
  assert.ok(isWarned('web-chat', { events }));
  assert.ok(isWarned('web-chat', { events }, 'db'));
  assert.ok(isWarned('web-chat', { events, scope: { collections: ['linux'] } }));
  for (const pattern of ['db-cron:*', '*:order.*'])
    assert.ok(isWarned('web-chat', { events: [pattern], scope: { collections: ['web'] } }));
  assert.ok(!isWarned('web-chat', { events }, 'web'));
  assert.ok(!isWarned('web-chat', { events: [...events, 'web-shop:*'], scope: { collections: ['cart'] } }));
  assert.ok(!isWarned('siem', { events }));
});
