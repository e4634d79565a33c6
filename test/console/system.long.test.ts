import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { eventually } from '@colonnade/test-support/eventually';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import { createEstateWriter } from '@colonnade/test-support/stack';
import {
  browserSkipReason,
  type ConsoleTab,
  DESKTOP,
  findAccessibilityProblems,
  launchBrowser,
  openTab,
  PHONE,
  waitUntilLoaded,
} from './browser.ts';
import { addUser, GATE_HOOK, MASTER, writeHook } from './estate.ts';
import { createKeyboard } from './keyboard.ts';
import { startTestSystem, type TestSystem } from './test-system.ts';

const nodesSkipReason = (await skipWithoutKube()) || skipWithoutNodes();

describe('the System screen', { skip: browserSkipReason, timeout: 900_000 }, () => {
  const resources = new AsyncDisposableStack();
  let system: TestSystem;
  let tab: ConsoleTab;
  const { tabTo, press, activate } = createKeyboard(() => tab);
  const box = (name: string) => tab.page.locator(`.box-${name}`);
  const waitForBoxText = (name: string, text: string | RegExp) =>
    box(name).filter({ hasText: text }).waitFor();
  const follow = async (name: string | RegExp) => {
    await tabTo(tab.page.locator('main').getByRole('link', { name }).first());
    await press('Enter');
  };
  const signInAsAdmin = (screen: string) => tab.signIn(system.world.stack.secrets.adminToken, screen);

  before(async () => {
    system = resources.use(await startTestSystem());
    tab = await openTab(resources.use(await launchBrowser()), system.world.stack.api.url);
    tab.page.setDefaultTimeout(90_000);
    await signInAsAdmin('');
  });
  afterEach(() => assert.deepEqual(tab.problems.splice(0), []));
  after(() => resources.disposeAsync());

  test('an empty installation offers the first step, and says how to add what is missing', async () => {
    await tab.waitForText('colonnade master create NAME');
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    await follow('see what is running');
    for (const name of [
      'pillar-api',
      'pillar-merger',
      'crypto-kms',
      'hook-runner',
      'audit-sink',
      'nats',
      'redis',
    ])
      await waitForBoxText(name, 'Working');
    await waitForBoxText('masters', 'Not set up');
    await waitForBoxText('tls-rotator', 'Not running');
    await follow(/^tls-rotator/u);
    await tab.waitForText('colonnade start --kubeconfig FILE');
    await tab.goTo('activity?show=deleted');
    await tab.waitForText('Nothing has happened here yet');
  });

  test('a master is unknown until it gets a pillar, and its requests are counted', async () => {
    const bridge = system.world.bridge(await system.world.addMaster(MASTER));
    await tab.goTo('system');
    await waitForBoxText('masters', 'Unknown');
    await waitForBoxText('pillar-merger', /Working0 requests$/u);
    for (const minionId of ['shop-1.example', 'db-1.example'])
      await bridge.requestPillar({ minionId, pillarenv: 'auto' });
    await waitForBoxText('pillar-merger', '2 requests +2');
    await waitForBoxText('masters', 'Working');
    await tab.page.locator('.from-masters.moving').waitFor();
    assert.equal(await tab.page.evaluate('document.getAnimations().length'), 0, 'motion is reduced');
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
  });

  test('the keyboard reaches every box, and each leads to a view that describes it', async () => {
    const titles = await tab.page.locator('.box b').allInnerTexts();
    assert.equal(titles.length, 13);
    await tabTo(box('masters'));
    const links: string[] = [];
    for (const title of titles) {
      const focused = tab.page.locator('.box:focus', { hasText: title });
      links.push(String(await focused.getAttribute('href')).slice(2));
      await press('Tab');
    }
    for (const [index, link] of links.entries()) {
      await tab.goTo(link);
      await tab.page.getByRole('region', { name: titles[index]?.trim(), exact: true }).waitFor();
      assert.equal(await tab.page.locator('.views [aria-current]').count(), 1, link);
    }
  });

  test('a task shows its state, its minions and its pillars', async () => {
    await system.addTasks();
    await tab.goTo('system/tasks?show=running');
    await tab.waitForText(/^1 task$/u);
    await follow('deploy');
    await tab.waitForText(/^auto,task:/u);
    await tab.waitForText(`minion on ${MASTER}`);
    await tab.waitForText('2026.11.3');
    await tab.button('Copy the pillarenv').waitFor();
    assert.doesNotMatch(await tab.page.content(), /correct horse/u);
    await activate('Reveal for 30 s');
    await tab.waitForText('correct horse');
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    await tab.goTo('activity');
    await tab.page.locator('.event', { hasText: 'the state of task' }).getByRole('link').first().click();
    await tab.page.getByRole('heading', { name: 'Tasks / deploy' }).waitFor();
  });

  test('the diagram leads to a dead letter', async () => {
    await system.addDeadLetters(['first']);
    await tab.goTo('system');
    await waitForBoxText('exchange', 'Needs attention');
    await follow(/^Exchange/u);
    await follow('Open billing');
    await tab.button('Redeliver first').waitFor();
  });

  test('a proposal that needs no approval waits for its author', async () => {
    const pillar = { tgt_type: 'root', name: 'optional', value: 1 };
    const headers = { 'colonnade-reason': 'Tomorrow' };
    assert.equal((await system.admin('POST /pillars?propose=true', pillar, headers)).status, 202);
    await tab.goTo('overview');
    await tab.waitForText('Apply: Tomorrow');
  });

  test("on a phone, Activity folds its filters away, and a minion's scopes keep their headings", async () => {
    await tab.page.setViewportSize(PHONE);
    await tab.goTo('activity');
    await waitUntilLoaded(tab.page);
    assert.equal(await tab.page.getByLabel('User').isVisible(), false);
    await tab.button('Filters').click();
    await tab.page.getByLabel('User').waitFor();
    await tab.goTo(`minions/${MASTER}/shop-1.example`);
    await tab.page.locator('.cols').getByRole('link', { name: 'base' }).waitFor();
    await tab.page.setViewportSize(DESKTOP);
  });

  test("both buttons start a generation, which names its minions and marks a hook's warning", async () => {
    await writeHook(system.world, 'echo "slow today" >&2; exit 40', 'policy-generation-started/10-cmdb');
    await writeHook(system.world, 'test "$RUDDER_NODE_ID" != db-1.example', GATE_HOOK);
    await tab.goTo('system/generations');
    const fetchLastGeneration = async () => (await system.admin('GET /generations/current')).last;
    for (const [name, all] of [
      ['Update policies', false],
      ['Regenerate all policies', true],
    ] as const) {
      const before = await fetchLastGeneration();
      const postRequest = tab.page.waitForRequest((request) => request.method() === 'POST');
      await activate(name);
      assert.deepEqual((await postRequest).postDataJSON(), { all });
      await eventually('the generation', async () => (await fetchLastGeneration()) !== before);
    }
    await tab.page.locator('.event.soon', { hasText: 'got a warning from' }).first().waitFor();
    await tab.page.locator('.event.failed', { hasText: 'generate' }).first().getByRole('button').click();
    await tab.page
      .locator('dl div', { hasText: 'Left behind' })
      .getByRole('link', { name: 'db-1.example' })
      .waitFor();
  });

  test("routine records stay out of Overview and Notable, and a cluster's are labeled", async () => {
    const inventory = { master: MASTER, minion_id: 'shop-1.example', hostname: 'shop-1' };
    for (let i = 0; i < 10; i++) await system.admin('POST /inventories', inventory);
    await system.sendFromCluster([
      ['system:kube-scheduler', 'update', 'leases', 'kube-scheduler'],
      ['admin', 'update', 'ingresstlses', 'common-tls'],
    ]);
    await createEstateWriter(system.world.api).pillar({ tgt_type: 'root' }, 'latest', 'yes');
    await eventually(
      'the records',
      async () => (await system.admin('GET /audit?name=latest&kind=change')).items.length > 0,
    );
    const lines = (hasText: string) => tab.page.locator('.event', { hasText });
    for (const screen of ['overview', 'activity']) {
      await tab.goTo(screen);
      await lines('cluster prod admin changed IngressTLS common-tls').waitFor();
      assert.equal(await lines('sent an inventory').count(), 1, screen);
      assert.equal(await lines('lease').count(), 0, screen);
    }
    await lines('A host enrolled').first().waitFor();
    await follow('cluster prod');
    await lines('latest').waitFor({ state: 'detached' });
    await tab.button('Every request').click();
    await lines('changed lease kube-scheduler').waitFor();
  });

  test('a failing audit webhook shows its last error, while the log keeps working', async () => {
    await tab.goTo('system');
    await waitForBoxText('audit-webhook', 'Working');
    system.receiver.audit = 503;
    await waitForBoxText('audit-webhook', /Needs attention|Urgent problem/u);
    await waitForBoxText('audit-log', 'Working');
    await follow(/^Audit webhook/u);
    await tab.waitForText(/Last error: .*503/u);
    system.receiver.audit = 200;
    await tab.waitForText(/The latest \d+ records match/u);
  });

  test('a viewer gets no buttons, and a narrow role gets a message', async () => {
    await tab.signIn(
      (await addUser(system.world, { sub: 'viewer', roles: ['viewer'] })).token,
      'system/generations',
    );
    await tab.waitForText('Your role does not cover starting a generation');
    const narrow = { sub: 'narrow', scoped_roles: [{ role: 'viewer', tgt_types: ['root'] }] };
    await tab.signIn((await addUser(system.world, narrow)).token, 'system');
    await tab.waitForText('Your role does not cover the state of the installation');
  });

  test('a rotation is shown node by node, until tls-rotator dies', { skip: nodesSkipReason }, async () => {
    const rotator = await system.beginRotation();
    await signInAsAdmin('health');
    await follow('The rotation of common-tls is in progress');
    const nodes = tab.page.getByRole('table', { name: 'Nodes of common-tls' }).locator('tbody tr');
    await nodes.filter({ hasText: /Stopping|Starting/u }).waitFor();
    assert.equal(await nodes.filter({ hasText: 'Pending' }).count(), 1);
    await waitUntilLoaded(tab.page);
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    await rotator.kill();
    await tab.goTo('system');
    await waitForBoxText('tls-rotator', 'Not responding');
  });

  test("the API's reference has the console's font", async () => {
    await tab.page.goto(`${system.world.stack.api.url}/docs`);
    await tab.waitForText(/^Operations: \d+/u);
    assert.equal(await tab.page.evaluate("document.fonts.load('14px Hyper').then((all) => all.length)"), 1);
  });

  test('without pillar-merger, Redis and the masters are unknown', async () => {
    await signInAsAdmin('system');
    await system.world.stack.mergers[0]?.kill('SIGKILL');
    await waitForBoxText('pillar-merger', 'Not responding');
    for (const name of ['redis', 'masters']) await waitForBoxText(name, 'Unknown');
  });
});
