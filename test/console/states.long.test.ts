import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { seedFleetHistory } from '@colonnade/test-support/fleet-history';
import { IF_MATCH_ANY, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain } from '@colonnade/value';
import { browserSkipReason, type ConsoleTab, launchBrowser, openTab } from './browser.ts';
import { MASTER, SHOP_SCREEN } from './estate.ts';
import { testPillars } from './pillars-suite.ts';
import { testProposals } from './proposals-suite.ts';

describe('the console on an initially empty estate', { skip: browserSkipReason }, () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let tab: ConsoleTab;
  before(async () => {
    world = resources.use(await startTestStack());
    tab = await openTab(resources.use(await launchBrowser()), world.stack.api.url);
    await tab.signIn(world.stack.secrets.adminToken, 'minions');
    await tab.waitForText('No minions yet');
  });
  afterEach(() => assert.deepEqual(tab.problems.splice(0), []));
  after(() => resources.disposeAsync());

  test('each screen of an empty estate says what to do', async () => {
    for (const [screen, text] of Object.entries({
      overview: 'Nothing is waiting for you',
      minions: 'Register a Salt master',
      'minions?q=web': 'No minions match this filter',
      collections: 'No pillars here',
      proposals: 'No proposals yet',
      'activity?user=nobody': 'Try fewer filters',
      health: 'Nothing needs attention',
    })) {
      await tab.goTo(screen);
      await tab.waitForText(text);
    }
    await world.addMaster(MASTER);
    await createEstateWriter(world.api).minion(MASTER, 'shop-1.example', []);
    await tab.goTo(SHOP_SCREEN);
    await tab.waitForText('This minion gets no pillar');
  });

  test('a loading screen keeps its title and columns, and offers a retry after an error', async () => {
    const { page } = tab;
    for (const [screen, route, subject, remainingText] of [
      [SHOP_SCREEN, '/explain', 'this minion', /^shop-1.example.*Pillar.*Value/su],
      ['minions', '/minions', 'the minions', /^Minions.*Collections/su],
      ['collections', '/collections', 'the collections', /^Collections/u],
      [`pillars/${crypto.randomUUID()}`, '/versions', 'this pillar', /^Pillar/u],
      ['proposals', '/proposals', 'the proposals', /^Proposals/u],
      ['activity', '/audit', 'the activity', /^Activity/u],
    ] as const) {
      const abortGate = Promise.withResolvers<void>();
      await page.route(
        ({ pathname }) => pathname.endsWith(route),
        (heldRoute) => abortGate.promise.then(() => heldRoute.abort()),
      );
      await tab.goTo(screen);
      await page.getByLabel(`Loading ${subject}`).waitFor();
      assert.match((await page.textContent('main')) ?? '', remainingText);
      abortGate.resolve();
      await tab.waitForText(`Could not load ${subject}`);
      await tab.button('Try again now').waitFor();
      await page.unrouteAll({ behavior: 'wait' });
    }
  });

  test("a token for a master's inventories says so in place of its roles", async () => {
    await world.api.call('POST', '/tokens', fromPlain({ sub: 'sender', inventories_of: MASTER }));
    await tab.goTo('tokens');
    await tab.row(`inventories of ${MASTER}`).waitFor();
  });

  test('gone and re-keyed minions are marked and can be filtered, and their master shows its setup', async () => {
    const keys = ['rebuilt-1', 'retired-1'];
    const setup = {
      module_version: '1.2.3',
      findings: [{ code: 'no_guard', level: 'advice', message: 'Add the guard.' }],
    };
    await world.addMaster('old');
    for (const id of keys) await createEstateWriter(world.api).minion('old', id, []);
    await seedFleetHistory(world.stack.storePath, 'old', [
      { daysAgo: 2, keys },
      { daysAgo: 0, keys: [], newKeys: ['rebuilt-1'], setup },
    ]);
    await tab.goTo('minions');
    await tab.row('(re-keyed)').waitFor();
    await tab.page.getByLabel('Host', { exact: true }).selectOption('Gone');
    await tab.row('rebuilt-1').waitFor({ state: 'detached' });
    await tab.row('(gone)').click();
    await tab.waitForText('Its Salt key has been gone since');
    await tab.goTo('minions/old/rebuilt-1');
    await tab.waitForText('Its Salt key changed on');
    await tab.goTo('system/masters');
    await tab.page.getByRole('link', { name: 'old', exact: true }).click();
    for (const text of ['1.2.3', 'Add the guard.']) await tab.waitForText(text);
    // The following tests count the estate's minions.
    await tab.goTo('tokens');
    const admin = { url: world.stack.api.url, token: world.stack.secrets.adminToken };
    for (const id of keys) await sendOk(admin, `DELETE /masters/old/minions/${id}`, undefined, IF_MATCH_ANY);
    await sendOk(admin, 'DELETE /masters/old', undefined, IF_MATCH_ANY);
  });

  testPillars(() => ({ world, tab }));
  testProposals(() => ({ world, tab }));
});
