import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { eventually } from '@colonnade/test-support/eventually';
import { IF_ABSENT, IF_MATCH_ANY, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import {
  browserSkipReason,
  type ConsoleTab,
  DESKTOP,
  launchBrowser,
  openTab,
  waitUntilLoaded,
} from './browser.ts';
import { getEditorField } from './editor.ts';
import { startTeamsEstate, type TeamsEstate } from './teams-estate.ts';
import { createWalker } from './walk.ts';

const WRITE_BUTTON = /…$|^(Change|Set here|Rename|Move|Seal|Delete|New pillar|Put back .*|Redeliver.*)$/u;

describe('the console of a team member', { skip: browserSkipReason, timeout: 900_000 }, () => {
  const resources = new AsyncDisposableStack();
  let estate: TeamsEstate;
  let tab: ConsoleTab;
  /** The screens that the editor's walk found. */
  let screens: string[] = [];
  let walker: ReturnType<typeof createWalker>;
  const region = (name: string) => tab.page.getByRole('region', { name, exact: true });
  const listLinks = (name: string) => region(name).locator('li a').allTextContents();
  const submit = () => tab.page.getByRole('dialog').last().locator('[type=submit]').click();
  const takeFailures = () => walker.failures.splice(0).map((failure) => failure.slice(0, 3));

  async function signIn(token: string, screen = ''): Promise<void> {
    await tab.signIn(token, screen);
    await waitUntilLoaded(tab.page);
    await walker.check();
  }

  before(async () => {
    estate = resources.use(await startTeamsEstate());
    tab = await openTab(resources.use(await launchBrowser()), estate.url);
    walker = createWalker(tab);
  });
  afterEach(() => assert.deepEqual([...tab.problems.splice(0), ...walker.failures.splice(0)], []));
  after(() => resources.disposeAsync());

  test("it opens on the team's minions, and has screens for its tasks and services", async () => {
    await signIn(estate.editor.token);
    assert.deepEqual(await listLinks('Your minions'), ['web-1', 'web-2', 'web-3']);
    assert.deepEqual(await tab.page.locator('#nav a').allInnerTexts(), [
      'Overview',
      'Minions',
      'Collections',
      'Proposals',
      'Activity',
      'Tasks',
      'Services',
    ]);
  });

  test("an editor registers only the team's minions", async () => {
    await walker.open('minions');
    await tab.button('Register a minion…').click();
    await tab.page.getByLabel('Minion ID').fill('db-9');
    await tab.waitForText('Your team can register only minions that match m1/web-*.');
    assert.ok(await tab.button('Register').isDisabled());
    await tab.page.getByLabel('Minion ID').fill('web-4');
    await tab.page.getByLabel('Add a collection').click();
    await walker.check();
    assert.deepEqual(await tab.page.locator('.picker [role=option] b').allTextContents(), [
      'monitoring',
      'web',
      'web-prod',
    ]);
    await tab.page.getByRole('option', { name: 'web', exact: true }).click();
    await tab.waitForText('Gains 4 pillars');
    await tab.waitForText('Not shown: the hidden pillars of m1.secrets');
    await submit();
    await tab.waitForText('web-4 was registered on m1.');
  });

  test('a collection shows its protection and repository, and an inherited one says why it is read-only', async () => {
    await sendOk(estate.admin, 'POST /repositories', { id: 'web-files', team: 'web' });
    await walker.open('collections/web-prod');
    await tab.waitForText('web-prod requires 1 approval from the group web.');
    await tab.waitForText('Managed in git by web-files.');
    await walker.open('minions/m1/web-2');
    await tab.waitForText('Not shown: the hidden pillars of m1.secrets');
    await tab.button('New pillar').click();
    await tab.waitForText('Managed in git by web-files.');
    await tab.button('Cancel').click();
    await walker.open('collections/linux');
    await tab.waitForText('Your team inherits these pillars, so they are read-only for you.');
  });

  test('a shared minion names the collection that hides its merge, and lists its own pillars', async () => {
    await walker.open('minions/m1/web-3');
    await tab.waitForText('because it is also in db, which your team can’t read');
    await tab.row('motd').waitFor();
  });

  test("a pillar's listed minions don't have the mark of those that the team can't read", async () => {
    await walker.open(`pillars/${estate.pids.api_key}`);
    const legendMark = tab.page.locator('.parts dt', { hasText: 'Can’t be read by your team' }).locator('i');
    await legendMark.waitFor({ state: 'attached' });
    assert.ok(await legendMark.isVisible());
    const minionMark = tab.row('web-2').locator('i');
    assert.notEqual(await minionMark.getAttribute('class'), await legendMark.getAttribute('class'));
  });

  test("a held change waits for the team's approver group, and counts the minions that it can't show", async () => {
    await walker.open(`pillars/${estate.pids.workers}`);
    await tab.waitForText(/Can’t be read by your team\s*2/u);
    await tab.button('Change').click();
    await getEditorField(tab.page).fill('8');
    await tab.page.getByLabel(/^Reason/u).fill('More workers');
    await submit();
    await tab.page.getByRole('dialog', { name: 'Owned by the repository web-files' }).waitFor();
    await submit();
    await tab.page.getByRole('dialog', { name: /^Held by the protection.*web-prod/u }).waitFor();
    await submit();
    await tab.page.getByRole('dialog').first().waitFor({ state: 'detached' });
    assert.deepEqual(takeFailures(), ['409']);
    await walker.open('overview');
    assert.deepEqual(await listLinks('Waiting for others'), ['More workers']);
    await region('Waiting for others').getByRole('link', { name: 'More workers' }).click();
    await tab.waitForText('Approvers: the group web');
    await tab.waitForText(/also reaches 2 minions/u);
  });

  test('nothing that an editor is offered is refused', async () => {
    const buttons = await walker.walk(['overview']);
    screens = [...buttons.keys()];
    for (const screen of [
      'minions/m1/web-1',
      'minions/m1/web-3',
      'system/events/web-billing',
      'activity?show=deleted',
      `pillars/${estate.pids.agent_key}`,
    ])
      assert.ok(buttons.has(screen), screen);
    assert.ok([...buttons.keys()].some((screen) => screen.startsWith('system/tasks/')));
    const listWrites = (screen: string) => buttons.get(screen)?.filter((label) => WRITE_BUTTON.test(label));
    assert.deepEqual(listWrites('collections/web'), ['New…', 'Rename…', 'New pillar', 'Add…', 'Remove…']);
    assert.deepEqual(listWrites('collections/monitoring'), ['New…', 'Add…', 'Remove…']);
    assert.deepEqual(listWrites('collections/linux'), ['New…']);
    assert.deepEqual(listWrites(`pillars/${estate.pids.ntp}`), []);
    assert.deepEqual(listWrites('system/events/web-billing'), ['Redeliver', 'Discard…']);
  });

  test('a viewer is offered no write, and approves for the team', async () => {
    await signIn(estate.viewer.token);
    assert.deepEqual(await listLinks('Waiting for you'), ['Approve: More workers']);
    const buttons = await walker.walk(screens, false);
    assert.ok(buttons.has('minions/m1/web-1'));
    assert.deepEqual(
      [...buttons.values()].flat().filter((label) => WRITE_BUTTON.test(label)),
      [],
    );
    await walker.open('overview');
    await tab.page.getByRole('link', { name: 'Approve: More workers' }).click();
    await tab.button('Approve').click();
    await tab.waitForText('You approved it.');
  });

  test("each of base's minions fits on one line", async () => {
    await signIn(estate.editor.token, 'collections');
    const cells = tab.row('web-1').locator('.machine > :visible');
    assert.deepEqual(await cells.allInnerTexts().then((texts) => texts.map((text) => text.trim())), [
      'web-1',
      'm1',
    ]);
  });

  test('the tree, the pillars and the members of a collection each have their own filter', async () => {
    await signIn(estate.admin.token, 'collections/web');
    const { page } = tab;
    const expectRows = (list: string, selector: string, expected: string[]) =>
      eventually(`${list}: ${expected}`, async () => {
        const rows = page.getByRole('listbox', { name: list, exact: true }).locator(selector);
        return (await rows.allInnerTexts()).sort().join() === expected.join();
      });
    await page.getByLabel('Filter pillars').fill(' WORK');
    await expectRows('Pillars', 'b', ['workers']);
    await page.getByLabel('Filter pillars').press('Enter');
    assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Pillars');
    await page.getByLabel('Filter pillars').fill('nothing');
    await tab.waitForText('No pillars match this filter.');
    await tab.waitForText('web-2');
    await page.getByRole('listbox', { name: 'Collections' }).press('/');
    assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Filter by name');

    await page.getByLabel('Filter collections').fill('prod');
    await expectRows('Collections', '.branch span', ['base', 'linux', 'web', 'web-prod']);
    await page.getByRole('option', { name: /web-prod/u }).click();
    await page.getByRole('heading', { name: 'web / web-prod' }).waitFor();
    await expectRows('Collections', '.branch span', ['base', 'linux', 'web', 'web-prod']);
    await page.getByLabel('Filter collections').fill('nothing');
    await tab.waitForText('No collections match this filter.');
    assert.ok(await page.getByRole('heading', { name: 'web / web-prod' }).isVisible());
  });

  test("unused lookup secrets don't crowd out a minion's changes", async () => {
    const secrets = Array.from({ length: 210 }, (_, i) => ({
      kind: 'pillar',
      tgt_type: 'collection',
      collection_id: 'm1.secrets',
      hidden: true,
      name: `colonnade_secret/unused/${i}`,
      outline: { '!secret': 'text' },
    }));
    const imported = await fetch(`${estate.url}/import?emergency=true`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${estate.admin.token}`,
        'colonnade-reason': 'More secrets',
        'content-type': 'application/x-ndjson',
      },
      body: secrets.map((secret) => `${JSON.stringify(secret)}\n`).join(''),
    });
    assert.ok(imported.ok, await imported.text());
    await signIn(estate.admin.token, 'tokens');
    await tab.goTo('minions/m1/web-2');
    const pillars = tab.page.getByRole('listbox', { name: 'Pillars' });
    await pillars.getByText('Changed in 12 hours').waitFor();
    assert.equal(await tab.page.getByText('Only the last').count(), 0);
    await tab.button('Show them').click();
    await tab.waitForText('Only the latest changes to unused lookup secrets are marked.');
    await tab.page.getByLabel('Filter pillars').fill('ntp');
    await pillars.getByText('Changed in 12 hours').waitFor();
  });

  test("a narrow desktop cuts off neither a layer's name nor a version's emergency", async (t) => {
    const { page } = tab;
    const listCutOff = (selector: string) =>
      page.evaluate<string[]>(`[...document.querySelectorAll('${selector}')]
        .filter((element) => element.scrollWidth > element.clientWidth).map((element) => element.textContent)`);
    const headers = { 'colonnade-reason': 'At once' };
    await sendOk(
      estate.admin,
      'PUT /masters/m1/minions/web-frankfurt-12',
      { collections: ['web'] },
      IF_ABSENT,
    );
    const pillar = { tgt_type: 'collection', collection_id: 'web', name: 'urgent', value: 1 };
    const { pid } = await sendOk(estate.admin, 'POST /pillars?emergency=true', pillar, headers);
    await page.setViewportSize({ ...DESKTOP, width: 1280 });
    t.after(() => page.setViewportSize(DESKTOP));
    await signIn(estate.admin.token, 'minions/m1/web-frankfurt-12?key=urgent');
    await page.locator('.strata .unset', { hasText: 'web-frankfurt-12' }).waitFor();
    const cutNames = await listCutOff('.strata a > *');
    await walker.open(`pillars/${pid}`);
    await region('Versions').getByText('in an emergency').waitFor();
    assert.deepEqual([...cutNames, ...(await listCutOff('.versions button > *'))], []);
  });

  test('an admin creates and lists a token for a team', async () => {
    await signIn(estate.admin.token, 'tokens');
    await tab.button('New token…').click();
    await tab.page.getByLabel('User', { exact: true }).fill('token/db-ci');
    await tab.button('Add roles in a team').click();
    await tab.page.getByLabel('Team', { exact: true }).selectOption('db');
    await tab.page.getByRole('group', { name: 'Roles in the team' }).getByLabel('secret-reader').check();
    await submit();
    await tab.waitForText('Copy it now.');
    await tab.button('Close').click();
    await tab.row(/token\/db-ci\s*editor and secret-reader in the team db/u).waitFor();
  });

  test('the overview counts a protection that is newer than the sign-in', async () => {
    const { admin } = estate;
    const headers = { 'colonnade-reason': 'Newer' };
    await sendOk(admin, 'DELETE /protections/db?emergency=true', undefined, { ...IF_MATCH_ANY, ...headers });
    const team_roles = [{ role: 'viewer', team: 'db' }];
    await signIn(String((await sendOk(admin, 'POST /tokens', { sub: 'token/ed', team_roles })).token));
    await sendOk(
      admin,
      'PUT /protections/vault',
      { collection: 'db', approvers: [], approver_groups: ['db'] },
      IF_ABSENT,
    );
    const pillar = { tgt_type: 'minion', master: 'm1', minion_id: 'db-1', name: 'pool', value: 4 };
    await sendOk(admin, 'POST /pillars?propose=true', pillar, headers);
    await region('Waiting for you').getByRole('link', { name: 'Approve: Newer' }).waitFor();
  });
});
