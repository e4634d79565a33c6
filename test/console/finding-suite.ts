// Everything can be found and read: the search, long lists, hook runs, problems, and what fits on a laptop's screen.
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { inspect } from 'node:util';
import { eventually } from '@colonnade/test-support/eventually';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { type ConsoleTab, DESKTOP, findAccessibilityProblems, waitUntilLoaded } from './browser.ts';
import { addUser, MASTER, writeHook } from './estate.ts';
import type { TestSystem } from './test-system.ts';

const ROOT = { tgt_type: 'root' };
const WEB = { tgt_type: 'collection', collection_id: 'web' };
const MINION = 'shop-1.example';
const ANY_VERSION = { 'if-match': '*' };
const BECAUSE = { 'colonnade-reason': 'More workers' };
const NOTIFY_HOOK = 'pillar-changed/20-notify';

/** @param getWorld returns a system whose service `shop` has published the event `second`, and an admin's tab */
export function testFindingAndReading(getWorld: () => { system: TestSystem; tab: ConsoleTab }): void {
  const use = () => {
    const { system, tab } = getWorld();
    const { world, admin } = system;
    const search = async (text: string) => {
      await tab.goTo('minions');
      if (!(await tab.page.getByRole('combobox', { name: 'Search' }).isVisible()))
        await tab.page.keyboard.press('Control+k');
      await tab.page.getByRole('combobox', { name: 'Search' }).fill(text);
    };
    const entries = (hasText: string | RegExp) => tab.page.locator('.event', { hasText });
    return {
      system,
      world,
      admin,
      tab,
      page: tab.page,
      write: createEstateWriter(world.api),
      search,
      entries,
    };
  };

  describe('finding and reading', () => {
    test('a minion says which environment it asked for only if that is unusual', async () => {
      const { system, world, tab, page, write } = use();
      const bridge = world.bridge(await world.addMaster(MASTER));
      await write.collection('web');
      await write.minion(MASTER, MINION, ['web']);
      await write.pillar(ROOT, 'nginx', { workers: 4n, keepalive_s: 65n, ratio: 1.5 });
      await write.pillar(WEB, 'nginx', { workers: 16n, keepalive_s: 30n, ratio: 1.5 });
      await system.addTasks();
      await bridge.requestPillar({ minionId: MINION, pillarenv: 'auto' });
      await eventually(
        'the request',
        async () => (await system.admin(`GET /masters/${MASTER}/minions/${MINION}`)).last_request_at,
      );
      await tab.goTo(`minions/${MASTER}/${MINION}`);
      await tab.waitForText('Last request');
      assert.doesNotMatch(await page.getByRole('region', { name: 'State' }).innerText(), /auto/u);
    });

    test("at 1280 px, a lookup secret's name and an overridden value are not cut off", async () => {
      const { admin, tab, page } = use();
      const secret = { name: 'colonnade_secret/mail/password', outline: { '!secret': 'hush' }, hidden: true };
      assert.equal((await admin('POST /pillars', { ...WEB, ...secret })).status, 201);
      await page.setViewportSize({ width: 1280, height: 800 });
      await tab.goTo(`minions/${MASTER}/${MINION}?key=nginx`);
      await tab.row('mail/password').waitFor();
      const findCutTexts = (selector: string) =>
        page
          .locator(selector)
          .evaluateAll((all) =>
            all.filter((node) => node.scrollWidth > node.clientWidth).map((node) => node.textContent),
          );
      const cutTexts = await findCutTexts('.name > span, .strata a > *');
      const name = 'colonnade_secret/relay/frankfurt/passphrase';
      assert.equal((await admin('POST /pillars', { ...WEB, ...secret, name })).status, 201);
      await tab.goTo('collections/web');
      await tab.row('relay/frankfurt').waitFor();
      cutTexts.push(...(await findCutTexts('.pair > b')));
      await page.setViewportSize(DESKTOP);
      assert.deepEqual(cutTexts, []);
    });

    test('registering a minion that exists says so at once', async () => {
      const { tab, page } = use();
      await tab.goTo('minions');
      await tab.button('Register a minion…').click();
      await page.getByLabel('Minion ID').fill(MINION);
      await tab.waitForText('is already registered');
      assert.equal(await page.getByRole('region', { name: 'Effects' }).count(), 0);
      await tab.button('Cancel').click();
    });

    test('Versions names a rename, and putting an earlier version back says that the name stays', async () => {
      const { admin, tab, write } = use();
      const { pid } = await write.pillar(ROOT, 'banner', 'first');
      await write.update(pid, 'second');
      assert.equal((await admin(`POST /pillars/${pid}/rename`, { name: 'motd' }, ANY_VERSION)).status, 200);
      await tab.goTo(`pillars/${pid}`);
      await tab.waitForText('renamed from banner');
      await tab.button(/^2 versions back/u).click();
      await tab.button('Put back this version').click();
      await tab.waitForText(/was banner in base.*stays motd in base/u);
    });

    test('Ctrl-K finds every kind of record by its name or ID', async () => {
      const { admin, page, search } = use();
      const [task] = (await admin('GET /tasks')).items;
      const [{ pid }] = (await admin('POST /pillars/search', { name: 'motd' })).items;
      const proposal = await admin('POST /pillars?propose=true', { ...ROOT, name: 'x', value: 1 }, BECAUSE);
      const proposalId = (await admin('GET /proposals')).items[0].id;
      assert.equal(proposal.status, 202);
      for (const [text, hit] of [
        ['Nginx', /^nginx.*pillar in web/u],
        ['MAIL/pass', /^mail\/password.*secret in web/u],
        ['colonnade_secret/mail', /^mail\/password/u],
        [pid, /^motd/u],
        [task.id, /^deploy.*task$/u],
        ['billing', /^billing.*service$/u],
        [MASTER, new RegExp(`^${MASTER}.*master$`, 'u')],
        [proposalId, /^More workers.*proposal$/u],
        ['bootstrap', /token$/u],
        ['second', /^second.*event of shop$/u],
      ] as const) {
        await search(text);
        await page.getByRole('option').filter({ hasText: hit }).first().waitFor();
      }
      await page.getByRole('option').filter({ hasText: 'event of shop' }).click();
      await page.getByRole('region', { name: 'Recent events' }).getByText('second').waitFor();
    });

    test('Ctrl-K leads a record without a page of its own to the page that shows it', async () => {
      const { admin, page, write, search } = use();
      await write.collection('depot');
      const isNew = { 'if-none-match': '*' };
      const repository = { id: 'depot-files', owns: [{ kind: 'collection', id: 'depot' }] };
      assert.equal((await admin('PUT /schemas/collection:depot:shelves', {}, isNew)).status, 201);
      assert.equal((await admin('POST /repositories', repository)).status, 201);
      const [key] = (await admin('GET /keys')).items;
      const [enrollment] = (await admin('GET /services/shop')).enrolment_ids;
      for (const [text, hit, shown] of [
        ['SHELV', /^shelves.*schema in depot$/u, 'Values are checked for shelves'],
        ['collection:depot:shelves', /^shelves.*schema in depot$/u, 'Values are checked for shelves'],
        ['depot-files', /^depot-files.*repository$/u, 'Managed in git by depot-files'],
        ['deploy', /^deploy.*task template$/u, '3 tasks'],
        [key.name, /key$/u, key.name],
        [enrollment, /enrollment of shop$/u, enrollment],
      ] as const) {
        await search(text);
        await page.getByRole('option').filter({ hasText: hit }).first().click();
        await page.locator('main').getByText(shown).first().waitFor();
      }
    });

    test('Ctrl-K says when it has more hits, and shows them', async () => {
      const { page, write, search } = use();
      for (let i = 0; i < 32; i++) await write.pillar(ROOT, `leak_${i}`, 'correct-horse');
      await search('=correct-horse');
      await page.getByRole('option', { name: 'Show more pillars' }).click();
      await page
        .getByRole('option', { name: /^leak_/u })
        .nth(31)
        .waitFor();
      assert.equal(await page.getByRole('dialog').getByRole('option').count(), 32);
      await page.keyboard.press('Escape');
    });

    test('Tasks starts with the newest, pages, searches, and keeps expired ones out of Running', async () => {
      const { admin, tab, page } = use();
      await admin('POST /tasks/templates', { id: 'patch', name: 'Patch', schema: { type: 'object' } });
      const task = { tpl_id: 'patch', collections: ['web'], pillars: [] };
      for (let i = 0; i < 50; i++) await admin('POST /tasks', task);
      const { id } = await admin('POST /tasks', { ...task, expires_in_s: 3 });
      await admin(`POST /tasks/${id}/state`, { state: 'running' });
      await eventually('the expiry', async () => !(await admin(`GET /tasks/${id}`)).live);
      const rows = page.locator('tbody tr');
      await tab.goTo('system/tasks?show=running');
      await tab.waitForText(/^1 task$/u);
      await tab.button('All').click();
      await tab.waitForText('This shows only the newest 50 tasks');
      assert.match(await rows.first().innerText(), new RegExp(id, 'u'));
      await tab.button('Look further back').click();
      await tab.waitForText(/^54 tasks$/u);
      await page.getByRole('searchbox').fill('DEPLOY');
      await tab.waitForText(/^3 tasks$/u);
      assert.deepEqual(await findAccessibilityProblems(page), []);
    });

    test('Refused events has those of a refused batch and oversized ones, and says what it lacks', async () => {
      const { system, tab, page } = use();
      const till = await system.register('till', { types: [{ type: 'paid' }] });
      const toEvent = (id: string, type = 'paid') => ({ specversion: '1.0', source: '/till', id, type });
      const batchType = { 'content-type': 'application/cloudevents-batch+json' };
      await till.call('POST /events', [toEvent('bystander'), toEvent('culprit', 'lost')], batchType);
      await till.call('POST /events', { id: 'huge', type: 'paid', data: 'x'.repeat(530_000) });
      const refusals = page.getByRole('region', { name: 'Refused events' });
      await tab.goTo('system/events/till');
      await refusals.getByText('Too large', { exact: true }).waitFor();
      await page.getByLabel('Find by ID, type or subject').fill('bystander');
      await refusals.getByRole('button', { name: 'culprit' }).waitFor();
      for (let i = 0; i < 50; i++) await till.call('POST /events', { id: `lost-${i}`, type: 'lost' });
      await tab.goTo('system/events/till?q=bystander');
      await refusals.getByText('Only the latest 50 are kept').waitFor();
    });

    test('Dead letters starts with the newest, keeps its pages, and "Discard all" discards what it counted', async () => {
      const { system, admin, tab, page } = use();
      const mill = await system.register('mill', { types: [{ type: 'ground' }] });
      await system.register('baker', { subscription: { events: ['mill:*'], webhook: system.webhook } });
      system.receiver.events = 500;
      const countLetters = async () => (await admin('GET /services/baker/subscription')).dead_letters;
      const addLetters = async (ids: string[]) => {
        const expected = (await countLetters()) + ids.length;
        for (const id of ids) await mill.call('POST /events', { id, type: 'ground' });
        await eventually('the dead letters', async () => (await countLetters()) === expected);
      };
      await addLetters(['oldest']);
      await addLetters(Array.from({ length: 21 }, (_, i) => `sack-${i}`));
      await addLetters(['newest']);
      await tab.goTo('system/events/baker');
      const rows = page.getByRole('table', { name: 'Dead letters' }).locator('tbody tr');
      assert.match(await rows.first().innerText(), /newest/u);
      await tab.button('Look further back').click();
      await tab.button('Discard sack-3').click();
      await page.getByRole('dialog').getByRole('button', { name: 'Discard', exact: true }).click();
      await tab.button('sack-3').waitFor({ state: 'detached' });
      await tab.button('oldest').waitFor();
      await page.getByLabel('Find a dead letter').fill('OLD');
      await tab.button('newest').waitFor({ state: 'detached' });
      assert.equal(await rows.count(), 1);
      await page.getByLabel('Find a dead letter').fill('');
      await tab.button('Discard all…').click();
      await tab.waitForText('Discard 22 dead letters?');
      await addLetters(['late']);
      await page.getByRole('dialog').getByRole('button', { name: 'Discard', exact: true }).click();
      await tab.waitForText('Discarded 22 events');
      assert.equal(await countLetters(), 1);
    });

    test('a failed run names its hook and pillar, and only repeating it clears the problem', async () => {
      const { world, admin, tab, page, write, entries } = use();
      const log = path.join(world.stack.hooksDir, 'seen');
      await writeHook(world, `echo first >> ${log}`, 'pillar-changed/10-first');
      await writeHook(world, 'echo "sending"; echo "no route" >&2; exit 1', NOTIFY_HOOK);
      await writeHook(world, `echo last >> ${log}`, 'pillar-changed/30-last');
      const { pid } = await write.pillar(WEB, 'timeout', 5n);
      await tab.goTo('health');
      await tab.waitForText('The hook 20-notify failed');
      await writeHook(world, `echo "$COLONNADE_EVENT_SUBJECT" >> ${log}`, NOTIFY_HOOK);
      const names = ['ID', 'TYPE', 'SUBJECT', 'TIME', 'CLOCK', 'DATA'];
      const parameters = Object.fromEntries(names.map((name) => [`COLONNADE_EVENT_${name}`, 'junk']));
      assert.equal((await admin('POST /hooks/pillar-changed/run', { parameters })).status, 200);
      await rm(log);

      await page.locator('.needs li', { hasText: '20-notify' }).getByRole('link').click();
      await entries(/20-notify.*timeout in web/u)
        .getByLabel('Details')
        .click();
      await entries(/no route.*sending.*Not run30-last/su).waitFor();
      assert.equal(await entries('').count(), 1);
      assert.deepEqual(await findAccessibilityProblems(page), []);
      const viewer = await addUser(world, { sub: 'reader', roles: ['viewer'] });
      assert.doesNotMatch(
        inspect((await viewer.api.call('GET', '/hooks/runs')).value, { depth: null }),
        /sending|no route/u,
      );

      await tab.goTo('health');
      await tab.button('Run the hooks again').click();
      await tab.button('Run').click();
      await page.getByText('The hook 20-notify failed').waitFor({ state: 'detached' });
      assert.equal(await readFile(log, 'utf8'), `/pillars/${pid}\nlast\n`);
    });

    test("a generation's hook run leads to that generation", async () => {
      const { tab, entries } = use();
      await tab.goTo('activity?show=hooks&event=policy-generation-finished');
      await entries('')
        .first()
        .getByRole('link', { name: /^the generation of/u })
        .click();
      await entries('generated policies').first().waitFor();
      assert.equal(await entries('').count(), 1);
    });

    test('Activity shows a proposal and a sign-out as ordinary', async () => {
      const { world, admin, tab, page, entries } = use();
      const ann = await addUser(world, { sub: 'ann', roles: ['editor'] });
      const protection = { collection: 'web', approvers: ['bootstrap-admin'] };
      assert.equal((await admin('PUT /protections/web', protection, { 'if-none-match': '*' })).status, 201);
      const pillar = { ...WEB, name: 'guarded', value: 1n };
      assert.equal((await ann.api.send('POST', '/pillars', pillar)).status, 409);
      await ann.api.send('POST', '/pillars?propose=true', pillar, BECAUSE);
      const [{ id }] = (await admin('GET /proposals')).items;
      const { digest } = await admin(`GET /proposals/${id}/effects`);
      assert.equal((await admin(`POST /proposals/${id}/approve`, { digest })).status, 200);
      await page.evaluate(
        "fetch('cookie', { method: 'DELETE', headers: { 'colonnade-console': location.origin } })",
      );
      assert.equal((await admin(`POST /proposals/${id}/apply`, {})).status, 200);
      await admin('DELETE /collections/absent', undefined, ANY_VERSION);
      await tab.goTo('activity');
      await entries("applied ann's").first().waitFor();
      const counts = [
        await entries('cookie').count(),
        await page.locator('.failed:has-text("approval")').count(),
      ];
      await tab.goTo('activity?show=failed');
      await entries('absent').waitFor();
      assert.deepEqual([...counts, await entries('needs approval').count()], [0, 0, 0]);
    });

    test('Ctrl-K leads a protection to its collection', async () => {
      const { tab, page, search } = use();
      await search('web');
      await page.getByRole('option', { name: /protection$/u }).click();
      await tab.waitForText('web requires 1 approval');
    });

    test('filtering by a user finds their change that someone else applied', async () => {
      const { tab, entries } = use();
      await tab.goTo('activity?user=ann');
      await entries("applied ann's").first().waitFor();
    });

    test("Activity's From field is emptied with its filter", async () => {
      const { tab, page } = use();
      await tab.goTo('activity');
      await page.getByLabel('From').fill('2026-01-01T10:00');
      await page.waitForURL(/since=/u);
      await page.getByRole('navigation').getByRole('link', { name: 'Activity' }).click();
      await page.waitForURL(({ hash }) => hash === '#/activity');
      await waitUntilLoaded(page);
      assert.equal(await page.getByLabel('From').inputValue(), '');
    });

    test('problems with the same title link to their own causes, and show local times', async () => {
      const { admin, tab, page } = use();
      const detail =
        'Since 2026-03-01T10:00:00.000Z. Run "colonnade generation get 2026-03-01T10:00:00.000Z".';
      const findings = [
        { text: 'Same', check: 'master_setup', about: 'east', part: 'masters' },
        { text: 'Same', check: 'master_setup', about: 'west', part: 'masters' },
        { text: 'Same', check: 'disk', about: 'a', part: 'store' },
        { text: 'Same', check: 'disk', about: 'b', part: 'audit-sink' },
      ];
      const problems = findings.map(({ text, ...source }) => ({
        urgency: 'now',
        title: text,
        detail,
        ...source,
      }));
      const json = {
        ...(await admin('GET /health')),
        problems,
        findings,
        warnings: [],
        condensed: undefined,
      };
      await page.route('**/health', (route) => route.fulfill({ json }));
      await tab.signIn(use().world.stack.secrets.adminToken, 'health');
      await tab.waitForText('Same');
      const links = await page.locator('.needs a').all();
      assert.deepEqual(
        await Promise.all(links.map((link) => link.getAttribute('href'))),
        ['masters/east', 'masters/west', 'api', 'audit'].map((view) => `#/system/${view}`),
      );
      await tab.waitForText('Since 1 Mar 2026, 10:00:00. Run "colonnade generation get 2026-03-01T10');
      await page.unrouteAll();
    });
  });
}
