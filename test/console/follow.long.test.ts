import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { eventually } from '@colonnade/test-support/eventually';
import { seedFleetHistory } from '@colonnade/test-support/fleet-history';
import {
  type ApiUser,
  apply,
  approve,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { createEstateWriter } from '@colonnade/test-support/stack';
import type { Locator, Request } from 'playwright-core';
import { ROUTES, type Route } from '../../packages/console/app/frame/routes.ts';
import { browserSkipReason, type ConsoleTab, launchBrowser, openTab, waitUntilLoaded } from './browser.ts';
import { getEditorField, readEditorText } from './editor.ts';
import { MASTER, SHOP_SCREEN, writeHook } from './estate.ts';
import { startTestSystem, type TestSystem } from './test-system.ts';

/** How to see that a screen follows: `change` comes from outside once the screen has loaded, and `shows` appears. */
type Scene = {
  /** The address, if the route has an ID in it. */
  screen?: string;
  change: () => Promise<unknown>;
  shows: string | RegExp | Locator;
  /** The change doesn't move the estate's clock, so the page's own time has to pass. */
  isPolled?: boolean;
};

const LAB = { tgt_type: 'collection', collection_id: 'lab' };

describe('the console stays current', { skip: browserSkipReason, timeout: 900_000 }, () => {
  const resources = new AsyncDisposableStack();
  let system: TestSystem;
  let tab: ConsoleTab;
  let write: ReturnType<typeof createEstateWriter>;
  let admin: ApiUser;
  let author: ApiUser;
  let lead: ApiUser;
  let bridge: ReturnType<TestSystem['world']['bridge']>;

  before(async () => {
    system = resources.use(await startTestSystem());
    const { api, secrets } = system.world.stack;
    admin = { url: api.url, token: secrets.adminToken };
    write = createEstateWriter(system.world.api);
    bridge = system.world.bridge(await system.world.addMaster(MASTER));
    for (const id of ['lab', 'prod']) await write.collection(id);
    await write.minion(MASTER, 'shop-1.example', ['lab']);
    await write.minion(MASTER, 'web-1', ['prod']);
    author = await createToken(admin, 'author', 'editor');
    lead = await createToken(admin, 'lead', 'viewer');
    await sendOk(admin, 'PUT /protections/prod', { collection: 'prod', approvers: ['lead'] }, IF_ABSENT);
    tab = await openTab(resources.use(await launchBrowser()), api.url);
    await tab.page.clock.install();
    await signIn(admin);
  });
  afterEach(async () => {
    await tab.page.unrouteAll({ behavior: 'ignoreErrors' });
    assert.deepEqual(tab.problems.splice(0), []);
  });
  after(() => resources.disposeAsync());

  const text = (content: string | RegExp) =>
    tab.page.locator('main').getByText(content).filter({ visible: true });
  const waitUntilLive = () => tab.page.locator('.live', { hasText: /^Live$/u }).waitFor();
  async function signIn({ token }: ApiUser, screen = ''): Promise<void> {
    await tab.signIn(String(token), screen);
    await waitUntilLive();
  }
  async function open(screen: string): Promise<void> {
    await tab.goTo(screen);
    await waitUntilLoaded(tab.page);
  }
  /** Moves the page's time on until something appears. */
  const passTimeUntil = (locator: Locator) =>
    eventually(`${locator}`, async () => {
      await tab.page.clock.fastForward(15_000);
      await locator.first().waitFor({ timeout: 700 });
      return true;
    });
  async function propose(name: string, collection_id = 'prod'): Promise<string> {
    const body = { ...LAB, collection_id, name, value: 1 };
    return String(
      (await sendOk(author, 'POST /pillars?propose=true', body, { 'colonnade-reason': name })).id,
    );
  }
  const addTemplate = (id: string) =>
    sendOk(admin, 'POST /tasks/templates', { id, name: id, schema: { type: 'object' } });
  const addTask = async (tpl_id: string) =>
    (
      await sendOk(admin, 'POST /tasks', {
        tpl_id,
        pillars: [],
        minions: [{ master: MASTER, minion_id: 'shop-1.example' }],
      })
    ).id;
  /** Lets the next matching write reach pillar-api, but not its response the page. */
  async function loseResponse(matches: (request: Request) => boolean): Promise<void> {
    let isLost = false;
    await tab.page.route('**/*', async (route) => {
      if (isLost || !matches(route.request())) return await route.fallback();
      isLost = true;
      assert.ok((await route.fetch()).ok());
      await route.abort();
    });
  }

  const addPillar = (name: string, shows = name): Scene => ({
    change: () => write.pillar(LAB, name, 'x'),
    shows,
  });
  const failHook = (name: string): Scene => ({
    async change() {
      await writeHook(system.world, 'exit 1', `pillar-changed/${name}`);
      await write.pillar(LAB, `for-${name}`, 'x');
    },
    shows: name,
    isPolled: true,
  });
  async function changeValue(name: string, toScreen: (pid: string) => string): Promise<Scene> {
    const { pid } = await write.pillar(LAB, name, 'before');
    return {
      screen: toScreen(pid),
      change: () => write.update(pid, `${name} after`),
      shows: `${name} after`,
    };
  }
  let servedCount = 0;
  const servePillar = (): Scene => ({
    change: () => bridge.requestPillar({ minionId: 'shop-1.example', pillarenv: 'auto' }),
    shows: tab.page.locator('.box-pillar-merger', {
      hasText: new RegExp(`\\D${++servedCount} request`, 'u'),
    }),
    isPolled: true,
  });
  /** For a figure that any write moves. */
  function moveFigure(name: string, figure: Locator): Scene {
    return {
      async change() {
        const earlier = await figure.innerText();
        await write.pillar(LAB, name, 'x');
        await eventually(name, async () => (await figure.innerText()) !== earlier);
      },
      shows: '',
    };
  }

  const SCENES: Record<Route, () => Scene | Promise<Scene>> = {
    overview: () => addPillar('on_overview'),
    minions: () => ({ change: () => write.minion(MASTER, 'newcomer', []), shows: 'newcomer' }),
    'minions/*/*': () => changeValue('on_minion', () => SHOP_SCREEN),
    'pillars/*': () => changeValue('on_page', (pid) => `pillars/${pid}`),
    collections: () => ({ change: () => write.collection('annex'), shows: 'annex' }),
    'collections/*': () => ({ ...addPillar('on_collection'), screen: 'collections/lab' }),
    proposals: () => ({ change: () => propose('on_list'), shows: 'on_list' }),
    async 'proposals/*'() {
      const id = await propose('on_proposal');
      const change = async () => {
        await approve(lead, id);
        await tab.waitForText('and has 1');
        await apply(lead, id);
      };
      return { screen: `proposals/${id}`, change, shows: 'Applied by lead' };
    },
    tokens: () => ({ change: () => createToken(admin, 'latecomer', 'viewer'), shows: 'latecomer' }),
    activity: () => ({
      async change() {
        await write.pillar(LAB, 'on_activity', 'x');
        await eventually(
          'the record',
          async () => (await system.admin('GET /audit?name=on_activity')).items.length > 0,
        );
        await tab.button(/^Show \d+ new$/u).click();
      },
      shows: 'on_activity',
    }),
    // A failing hook stops those after it, so each of these sorts before the last.
    health: () => failHook('30-health'),
    'system/health': () => failHook('20-health'),
    'system/generations': () => ({
      async change() {
        // A write would also start a generation.
        await writeHook(system.world, 'exit 1', 'policy-generation-started/10-late');
        const parameters = { RUDDER_GENERATION_DATETIME: new Date().toISOString() };
        await sendOk(admin, 'POST /hooks/policy-generation-started/run', { parameters });
        await writeHook(system.world, 'exit 0', 'policy-generation-started/10-late');
      },
      shows: tab.page
        .getByRole('region', { name: 'Latest hook runs' })
        .getByText(/policy-generation-started/u),
      isPolled: true,
    }),
    system: servePillar,
    'system/diagram': servePillar,
    async 'system/tasks'() {
      await addTemplate('backup');
      return { change: () => addTask('backup'), shows: /^backup$/u };
    },
    async 'system/tasks/*'() {
      await addTemplate('deploy');
      const id = await addTask('deploy');
      const change = () => sendOk(admin, `POST /tasks/${id}/state`, { state: 'failed' });
      return { screen: `system/tasks/${id}`, change, shows: /^Failed$/u };
    },
    'system/events': () => ({
      change: () => sendOk(admin, 'POST /services', { id: 'ledger', types: [] }),
      shows: 'ledger',
    }),
    async 'system/events/*'() {
      await sendOk(admin, 'POST /services', { id: 'shop', types: [] });
      const change = () =>
        sendOk(admin, 'PUT /services/shop', { types: [{ type: 'cart.filled' }] }, IF_MATCH_ANY);
      return { screen: 'system/events/shop', change, shows: 'cart.filled' };
    },
    'system/audit': () =>
      moveFigure('on_audit', tab.page.getByRole('region', { name: 'Audit log', exact: true })),
    'system/api': () => moveFigure('on_store', tab.page.getByRole('region', { name: 'Store', exact: true })),
    'system/nats': () => moveFigure('on_nats', tab.page.getByRole('table', { name: 'Streams' })),
    // Only the report is changed here. system.long.test.ts watches a real rotation, which needs a cluster.
    'system/certificates': () => ({
      async change() {
        const json = { ...(await system.admin('GET /health')), rotations: [] };
        await tab.page.route('**/health', (route) => route.fulfill({ json }));
      },
      shows: /no IngressTLS yet|rotations are unknown/u,
      isPolled: true,
    }),
    'system/masters': () => ({ change: () => system.world.addMaster('west'), shows: /^west$/u }),
    'system/masters/*': () => ({
      screen: `system/masters/${MASTER}`,
      change: () =>
        seedFleetHistory(system.world.stack.storePath, MASTER, [
          { daysAgo: 0, keys: ['shop-1.example', 'web-1'], setup: { module_version: '1.2.3', findings: [] } },
        ]),
      shows: '1.2.3',
      isPolled: true,
    }),
    'system/keys': () => ({
      change: () => sendOk(admin, 'POST /keys/pillars/rotate'),
      shows: tab.page.locator('tr', { hasText: /^pillars2/u }),
      isPolled: true,
    }),
  };

  for (const route of ROUTES)
    test(`#/${route} follows a change from outside`, async () => {
      assert.ok(route in SCENES, `add a scene for ${route}`);
      const { screen = route, change, shows, isPolled } = await SCENES[route]();
      const result = typeof shows === 'string' || shows instanceof RegExp ? text(shows) : shows;
      await open(screen);
      if (shows !== '') assert.equal(await result.count(), 0);
      await change();
      if (isPolled) await passTimeUntil(result);
      else await result.first().waitFor();
    });

  test('a time such as "just now" gets older', async () => {
    await signIn(admin);
    await tab.page.clock.setSystemTime(Date.now());
    await open(`system/masters/${MASTER}`);
    const hosts = tab.page.getByRole('table', { name: `Hosts of ${MASTER}` });
    await hosts.getByText(/just now|min ago/u).waitFor();
    await tab.page.clock.fastForward(7_200_000);
    await hosts.getByText('2 h ago').waitFor();
    await tab.page.clock.setSystemTime(Date.now());
  });

  test('an open form is offered a change, and keeps what was typed', async () => {
    const { pid } = await write.pillar(LAB, 'typed', 'first');
    await signIn(admin, `pillars/${pid}`);
    await tab.button('Change').click();
    await getEditorField(tab.page).fill('mine');
    await write.update(pid, 'theirs');
    await tab.page.locator('.live', { hasText: 'Paused' }).waitFor();
    assert.equal(await tab.page.locator('.versions', { hasText: 'theirs' }).count(), 0);
    await tab.button('Something changed. Show it').click();
    await tab.page.locator('.versions', { hasText: 'theirs' }).waitFor();
    await tab.button('Overwrite with mine').waitFor();
    assert.equal(await readEditorText(tab.page), 'mine');
    await tab.button('Discard draft').click();
  });

  test('a slow screen catches a change from before the stream started, and is live meanwhile', async () => {
    const { page } = tab;
    const { pid } = await write.pillar(LAB, 'early', 'first');
    const streamGate = Promise.withResolvers<void>();
    await page.route(`${admin.url}/changes`, (route) => streamGate.promise.then(() => route.fallback()));
    let isSlow = true;
    await page.route(`**/${pid}/versions?*`, async (route) => {
      if (isSlow) await page.clock.fastForward(2500);
      isSlow = false;
      await route.fallback();
    });
    await tab.signIn(String(admin.token), `pillars/${pid}`);
    await page.locator('.versions', { hasText: 'first' }).waitFor();
    await write.update(pid, 'missed');
    await page.evaluate(`{
      const status = document.querySelector('.live');
      window.statuses = [];
      new MutationObserver(() => statuses.push(status.textContent))
        .observe(status, { subtree: true, childList: true, characterData: true });
    }`);
    streamGate.resolve();
    await page.locator('.versions', { hasText: 'missed' }).waitFor();
    const statuses = await page.evaluate<string[]>('statuses');
    assert.ok(statuses.includes('Live') && !statuses.includes('Delayed'), statuses.join());
  });

  test('a busy estate causes few reloads, and no second reveal', async () => {
    const { pid } = await write.pillar(LAB, 'password', 'sample-password', true);
    const busy = await write.pillar(LAB, 'busy', 'x');
    await signIn(admin, `pillars/${pid}`);
    await tab.button('Reveal for 30 s').click();
    await tab.waitForText('sample-password');
    // Only the timers that the loop runs can fire: 40 changes in 20 of the page's seconds.
    await tab.page.clock.pauseAt((await tab.page.evaluate<number>('Date.now()')) + 2000);
    tab.addresses.length = 0;
    for (let i = 0; i < 40; i++) {
      await write.update(busy.pid, `value ${i}`);
      await tab.page.clock.runFor(500);
    }
    await tab.page.locator('.live', { hasText: 'Delayed' }).waitFor();
    await tab.page.clock.resume();
    const count = (part: string) => tab.addresses.filter((address) => address.includes(part)).length;
    assert.ok(count('/versions') >= 1 && count('/versions') <= 7, `${count('/versions')} reloads`);
    assert.equal(count('/reveal'), 0);
  });

  test('a save whose response was lost says that the first try worked', async () => {
    const { pid } = await write.pillar(LAB, 'lost', 'first');
    await signIn(admin, `pillars/${pid}`);
    await tab.button('Change').click();
    await getEditorField(tab.page).fill('second');
    await loseResponse((request) => request.method() === 'PUT');
    await tab.button(/^Save/u).click();
    await tab.waitForText('Not confirmed');
    await tab.button(/^Save/u).click();
    await tab.waitForText('Your first try had worked. lost was saved');
    assert.equal((await system.admin(`GET /pillars/${pid}/versions`)).items.length, 2);

    await open(`pillars/${pid}`);
    await tab.button('Delete').click();
    await loseResponse((request) => request.method() === 'DELETE');
    await tab.page.locator('.confirm .main').click();
    await tab.waitForText('Not confirmed');
    await tab.page.locator('.confirm .main').click();
    await tab.waitForText(/Your first try had worked.*deleted/u);
  });

  test('proposing again after a lost response makes no second proposal', async () => {
    const { pid } = await write.pillar({ ...LAB, collection_id: 'annex' }, 'twice', 'first');
    await sendOk(admin, 'PUT /protections/annex', { collection: 'annex', approvers: ['lead'] }, IF_ABSENT);
    await signIn(author, `pillars/${pid}`);
    await tab.button('Change').click();
    await getEditorField(tab.page).fill('second');
    await loseResponse((request) => request.url().includes('propose=true'));
    await tab.button(/^Propose.*…$/u).click();
    await tab.page
      .getByRole('dialog', { name: /^Held by/u })
      .getByLabel(/^Reason/u)
      .fill('Only once');
    await tab.button('Propose').click();
    await tab.waitForText('Not confirmed');
    await tab.button(/^Propose.*…$/u).click();
    await tab.waitForText('Your first try had worked. 1 change proposed');
    const { items } = await system.admin('GET /proposals?state=open');
    assert.equal(items.filter(({ reason }: { reason: string }) => reason === 'Only once').length, 1);
  });

  test('rejecting a proposal that was just applied shows the refusal', async () => {
    const id = await propose('too_late');
    await signIn(lead, `proposals/${id}`);
    await tab.button('Reject').click();
    await tab.page.getByLabel('Reason (optional)').fill('Not before Monday');
    await approve(lead, id);
    await apply(author, id);
    await tab.page.locator('.confirm .main').click();
    await tab.waitForText('Applied by author');
    await tab.page.locator('.notices [role=alert]', { hasText: /Not done:.*applied/u }).waitFor();
    await tab.button('Dismiss').click();
    await tab.button('1 draft').click();
    await tab.page.getByRole('list', { name: 'Drafts' }).getByText('Not before Monday').waitFor();
    await tab.button('Discard Reject this proposal').click();
    await tab.button('1 draft').waitFor({ state: 'detached' });
  });

  test('the overview ignores a lapsed approval, and tells an author of an outdated proposal', async () => {
    const waiting = tab.page.getByRole('region', { name: 'Waiting for you' });
    const emergency = (body: object) =>
      sendOk(
        admin,
        'POST /pillars?emergency=true',
        { ...LAB, collection_id: 'prod', ...body },
        { 'colonnade-reason': 'now' },
      );
    const { pid } = await emergency({ name: 'ntp', value: 'old' });
    const headers = { ...IF_MATCH_ANY, 'colonnade-reason': 'lapses' };
    const { id } = await sendOk(author, `PUT /pillars/${pid}?propose=true`, { value: 'new' }, headers);
    await approve(lead, id);
    await emergency({ name: 'clock', outline: { '!ref': 'ntp' } });
    await propose('taken');
    await emergency({ name: 'taken', value: 2 });
    await signIn(lead);
    await waiting.getByText('Approve: lapses').waitFor();
    await signIn(author);
    await waiting.getByText('Propose again or withdraw: taken').waitFor();
    assert.equal(await waiting.getByText('lapses').count(), 0);
  });

  test('a frozen pillar-api is neither live nor working', async () => {
    await signIn(admin, 'system');
    await text('Working').first().waitFor();
    const { pid } = system.world.stack.api;
    process.kill(pid, 'SIGSTOP');
    try {
      await passTimeUntil(text('pillar-api does not answer'));
      await tab.waitForText(/^Not live since/u);
      assert.equal(await text('Working').count(), 0);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await text('Working').first().waitFor();
    await tab.waitForText(/^(?:Live|Delayed)$/u);
  });
});
