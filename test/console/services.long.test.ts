import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { eventually } from '@colonnade/test-support/eventually';
import {
  browserSkipReason,
  type ConsoleTab,
  findAccessibilityProblems,
  launchBrowser,
  openTab,
  waitUntilLoaded,
} from './browser.ts';
import { addUser } from './estate.ts';
import { testFindingAndReading } from './finding-suite.ts';
import { createKeyboard } from './keyboard.ts';
import { startTestSystem, type TestSystem } from './test-system.ts';

const MARKUP = '<b>first</b>';

describe("a service's page", { skip: browserSkipReason, timeout: 900_000 }, () => {
  const resources = new AsyncDisposableStack();
  let system: TestSystem;
  let shop: Awaited<ReturnType<TestSystem['addDeadLetters']>>;
  let tab: ConsoleTab;
  const { activate } = createKeyboard(() => tab);
  const region = (name: string) => tab.page.getByRole('region', { name, exact: true });
  const waitForRegionText = (name: string, hasText: string | RegExp) =>
    region(name).filter({ hasText }).waitFor();
  const dialog = () => tab.page.getByRole('dialog');
  const waitForDialogText = (hasText: RegExp) => dialog().filter({ hasText }).waitFor();
  const choose = (name: string) => dialog().getByRole('button', { name, exact: true }).click();
  const waitForDeliveries = async (count: number) => {
    await eventually('the delivery', () => system.receiver.accepted.length >= count);
    return system.receiver.accepted.map((body) => JSON.parse(body).id).sort();
  };

  before(async () => {
    system = resources.use(await startTestSystem());
    shop = await system.addDeadLetters([MARKUP, 'second', 'third', 'fourth', 'fifth']);
    tab = await openTab(resources.use(await launchBrowser()), system.world.stack.api.url);
    await tab.signIn(system.world.stack.secrets.adminToken);
    await waitUntilLoaded(tab.page);
  });
  afterEach(() => assert.deepEqual(tab.problems.splice(0), []));
  after(() => resources.disposeAsync());

  test('a publisher shows its events, refusals, subscribers and hosts', async () => {
    await shop.call('POST /events', { id: '<i>odd</i>', type: 'order.lost' });
    await tab.goTo('system/events/shop');
    await waitForRegionText('Recent events', /fifth.*second.*<b>first<\/b>/u);
    await waitForRegionText('Refused events', /<i>odd<\/i>.*"order.lost" is not declared/u);
    await waitForRegionText('Subscribers', 'billing');
    await waitForRegionText('Hosts', new RegExp(`${shop.enrolment}.*Enrolled`, 'u'));
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
  });

  test('an older event is found by its ID, and its data is exact and stays text', async () => {
    const data = '{"big":9007199254740993,"html":"<img src=x>"}';
    await shop.call('POST /events', `{"id":"wanted","type":"cart.filled","data":${data}}`);
    for (let i = 0; i < 10; i++) await shop.call('POST /events', { id: `cart-${i}`, type: 'cart.filled' });
    await tab.goTo('system/events/shop');
    await tab.button('Look further back').click();
    await waitForRegionText('Recent events', /cart-9.*cart-0.*wanted.*second/u);
    await tab.page.getByLabel('Find by ID, type or subject').fill('WANT');
    await tab.button('cart-9').waitFor({ state: 'detached' });
    await activate('wanted');
    await waitForDialogText(/"big": 9007199254740993,\s+"html": "<img src=x>"/u);
    await choose('Close');
  });

  test('Activity names the service that a host enrolled for', async () => {
    await tab.goTo('activity');
    await tab.page
      .locator('.event', { hasText: 'A host enrolled for service shop' })
      .getByRole('link')
      .click();
    await waitForRegionText('Subscribers', 'billing');
  });

  test('a viewer sees counts and hosts, but no events', async () => {
    const { token } = await addUser(system.world, { sub: 'viewer', roles: ['viewer'] });
    await tab.signIn(token, 'system/events/billing');
    await waitForRegionText('Dead letters', /5.*Your role does not cover dead letters/u);
    await tab.goTo('system/events/shop');
    await waitForRegionText('Recent events', 'Your role does not cover');
    await waitForRegionText('Hosts', 'Enrolled');
    assert.equal(await tab.page.locator('main button').count(), 0);
  });

  test('the problem leads to the dead letters, which show their data and are redelivered or discarded', async () => {
    await tab.signIn(system.world.stack.secrets.adminToken);
    await tab.page.getByRole('link', { name: 'The subscriber billing has dead letters' }).click();
    await tab.button(MARKUP).click();
    await waitForDialogText(/HTTP 500.*"currency": "EUR"/su);
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    system.receiver.events = 204;
    await choose('Redeliver');
    assert.deepEqual(await waitForDeliveries(1), [MARKUP]);
    await tab.button(MARKUP).waitFor({ state: 'detached' });
    await activate('Redeliver second');
    await tab.button('second').waitFor({ state: 'detached' });
    await tab.button('Discard third').click();
    await choose('Discard');
    await tab.button('third').waitFor({ state: 'detached' });
    await tab.button('Redeliver all').click();
    assert.deepEqual(await waitForDeliveries(4), [MARKUP, 'fifth', 'fourth', 'second']);
    await waitForRegionText('Dead letters', 'None.');
  });

  testFindingAndReading(() => ({ system, tab }));

  test('warnings have links too, even those of a check that the console does not know', async () => {
    const findings = [
      { text: 'Behind.', check: 'filling_subscriber', about: 'billing', part: 'exchange' },
      { text: 'New check.', check: 'new', about: '', part: 'crypto-kms' },
      { text: 'New part.', check: 'new', about: '', part: 'new' },
    ];
    const warnings = [...findings.map(({ text }) => text), 'From no check.'];
    const json = { ...(await system.admin('GET /health')), problems: [], warnings, findings };
    await tab.page.route('**/health', (route) => route.fulfill({ json }));
    await tab.goTo('health');
    await tab.waitForText('From no check.');
    const links = await tab.page.locator('.needs a').all();
    assert.deepEqual(await Promise.all(links.map((link) => link.getAttribute('href'))), [
      '#/system/events/billing',
      '#/system/keys',
      '#/system',
      '#/system',
    ]);
  });

  test('problems with one cause are one entry', async () => {
    const toProblems = (...titles: string[]) =>
      titles.map((title) => ({ urgency: 'now', title, detail: 'Fix it.' }));
    const json = {
      ...(await system.admin('GET /health')),
      problems: toProblems('Separate cause', 'Separate effect'),
      condensed: { problems: toProblems('Cause and effect'), findings: [] },
    };
    await tab.page.route('**/health', (route) => route.fulfill({ json }));
    await tab.page.reload();
    for (const screen of ['health', 'system', 'overview']) {
      await tab.goTo(screen);
      await tab.waitForText('Cause and effect');
      assert.equal(await tab.page.getByText(/Separate (?:cause|effect)/u).count(), 0);
    }
  });
});
