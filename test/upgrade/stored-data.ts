// Each release stores everything that it can, and this version must open all of it. A new format gets an entry here.
import { test } from 'node:test';
import { skipWithoutMongo } from '@colonnade/test-support/mongo';
import { skipWithout } from '@colonnade/test-support/servers';
import * as estate from './stored/estate.ts';
import * as events from './stored/events.ts';
import { describeFleet } from './stored/fleet.ts';
import * as reviews from './stored/reviews.ts';
import * as services from './stored/services.ts';
import type { Release } from './stored/site.ts';
import * as teams from './stored/teams.ts';
import { runUpgrade, type Store } from './stored/upgrade.ts';

const skip = await skipWithout('nats', 'redis');
const skipMongo = skip || (await skipWithoutMongo());
/** Long enough to put the date in doubt, and to outlast an identity's token. */
const HOURS_STOPPED = 72;

const getOptions = (store: Store) => ({ skip: store === 'MongoDB' ? skipMongo : skip, timeout: 900_000 });

/** Adds the test of an installation that uses every feature, with reviews on. */
export function testFullEstate(release: Release, store: Store): void {
  test(`a full estate of ${release} on ${store} opens whole`, getOptions(store), async (t) => {
    await using receiver = await events.startReceiver();
    const formats = [
      services.INSTALLATION_ID,
      estate.PILLARS,
      estate.TOKENS,
      estate.TASKS,
      services.AUDIT_LOG,
      services.HOOK_HISTORY,
      events.INBOXES,
      events.describeWebhook(receiver),
      events.SHARED_FILES,
      estate.OUTLINES,
      estate.GRAINS,
      estate.STRATEGIES,
      estate.STOPS,
      estate.LOOKUPS,
      reviews.ESTATE_FILES,
      reviews.SCOPE_TICKS,
      reviews.APPLIED_LOOKUPS,
      teams.TEAM_ROLES,
      teams.COLLECTION_HOLDERS,
      teams.TEAM_SUBSCRIPTIONS,
      reviews.MOVES,
      teams.APPROVER_GROUPS,
      reviews.PROPOSALS,
      reviews.PROPOSAL_FACTS,
      ...(store === 'SQLite' ? [estate.SQLITE_CLAIMS] : []),
      estate.MINION_STATES,
    ];
    const settings = { WEBHOOK_ORIGINS: receiver.origin };
    await runUpgrade(t, { release, store, formats, settings, hasIssuer: true });
  });
}

/** Adds the test of an installation with reviews off, whose schema has another number, after a long stop. */
export function testPlainEstate(release: Release, store: Store): void {
  const formats = [
    services.INSTALLATION_ID,
    estate.EXPORT,
    estate.PILLARS,
    services.EXPECTED_SERVICES,
    describeFleet(HOURS_STOPPED),
    services.LAST_DATES,
  ];
  test(`an estate of ${release} on ${store} without reviews opens three days later`, getOptions(store), (t) =>
    runUpgrade(t, { release, store, formats, hoursStopped: HOURS_STOPPED }),
  );
}
