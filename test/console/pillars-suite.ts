import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { generateByteExactFiles } from '@colonnade/test-support/byte-exact-files';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { type ConsoleTab, DESKTOP, findAccessibilityProblems, PHONE, waitUntilLoaded } from './browser.ts';
import { getEditorField } from './editor.ts';
import { addUser, MASTER } from './estate.ts';

const ROOT = { tgt_type: 'root' };
const SITES = { tgt_type: 'collection', collection_id: 'sites' };
const WWW_SCREEN = `minions/${MASTER}/www-1`;
const LONG_WAIT = { limitMs: 45_000, everyMs: 100 };
/** A busy service can miss one health survey, and the console asks for the next one only after a minute. */
const SURVEY_WAIT = { timeout: 200_000 };

type Row = Record<string, unknown>;

const buildSites = (ninthRoot: string) =>
  Object.fromEntries(
    Array.from({ length: 40 }, (_, i) => [
      `site${i}`,
      { listen: 443n, root: i === 9 ? ninthRoot : `/srv/site${i}` },
    ]),
  );

/**
 * Tests the actions on a single pillar, large values, the activity screen and the overview. Requires the master MASTER.
 */
export function testPillars(getContext: () => { world: TestStack; tab: ConsoleTab }): void {
  describe('everyday work with pillars', () => {
    let world: TestStack;
    let tab: ConsoleTab;
    let write: ReturnType<typeof createEstateWriter>;

    before(async () => {
      ({ world, tab } = getContext());
      write = createEstateWriter(world.api);
      await write.collection('sites');
      await write.minion(MASTER, 'www-1', ['sites']);
      await tab.page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
      await tab.signIn(world.stack.secrets.adminToken);
      await waitUntilLoaded(tab.page);
    });

    async function callApi(method: string, url: string, body?: object, headers?: Record<string, string>) {
      const { value } = await world.api.call(method, url, body && fromPlain(body), headers);
      return toPlain(value ?? null) as Row;
    }
    const fetchVersions = async (pid: string) =>
      (await callApi('GET', `/pillars/${pid}/versions?order=newest`)).items as Row[];
    const fetchNewestFields = async (pid: string, ...fields: string[]) => {
      const [version] = await fetchVersions(pid);
      return fields.map((field) => version?.[field]);
    };
    const form = () => tab.page.locator('form.confirm');
    async function confirm(action: string, reason: string, expectedText: string): Promise<void> {
      await form().getByLabel('Reason').fill(reason);
      await form().getByRole('button', { name: action, exact: true }).click();
      await tab.waitForText(expectedText);
    }
    async function undo(): Promise<void> {
      await tab.button('Undo').click();
      await tab.waitForText('Undone');
    }
    async function copy(label: string): Promise<string> {
      await tab.button(label).click();
      await tab.button(label).getByText('Copied').waitFor({ state: 'attached' });
      return await tab.page.evaluate<string>('navigator.clipboard.readText()');
    }
    const waitForAuditRecord = (query: string) =>
      waitFor(
        `a record of ${query}`,
        async () => ((await callApi('GET', `/audit?${query}`)).items as Row[]).length > 0,
        LONG_WAIT,
      );

    test("a lookup secret is created, found and renamed by the tree's name, with an environment's value", async () => {
      const { page } = tab;
      const saveSecret = async (expectedText: string) => {
        await getEditorField(page).fill('hunter2');
        await tab.button(/^Save/u).click();
        await tab.waitForText(expectedText);
      };
      const listField = async (field = 'name') =>
        ((await callApi('POST', '/pillars/search', { name_prefix: 'colonnade_secret/' })).items as Row[])
          .map((pillar) => pillar[field])
          .sort();
      const { on_unknown_minion } = await callApi('GET', `/masters/${MASTER}`);
      const setEnvs = (envs: string[]) =>
        callApi('PUT', `/masters/${MASTER}`, { envs, on_unknown_minion }, { 'if-match': '*' });
      await setEnvs(['stage']);
      await tab.goTo('collections/sites');
      await tab.button('New lookup secret').click();
      await page.getByLabel('Name in the tree').fill('db/password');
      await saveSecret('db/password was created');
      await page.keyboard.press('Control+k');
      await page.keyboard.type('db/pass');
      await page.getByRole('option', { name: /db\/password.*secret in sites/u }).click();
      await page.getByRole('heading', { name: 'db/password', exact: true }).waitFor();
      assert.equal(
        await copy('Copy the lookup'),
        "{{ salt['colonnade.secret']('db/password') | yaml_encode }}",
      );

      await tab.button('Add a value for an environment').click();
      await page.getByLabel('Environment', { exact: true }).fill('stage');
      await saveSecret('db/password (stage) was created');
      await page.locator('.version').getByRole('link', { name: 'stage' }).click();
      await page.getByRole('heading', { name: 'db/password stage' }).waitFor();
      await tab.waitForText('Served to stage');
      assert.deepEqual(await findAccessibilityProblems(page), []);

      await tab.button('Rename').click();
      await page.getByLabel('New name').fill('db/login');
      await tab.waitForText('are renamed too: the shared value');
      await confirm('Rename', '', 'was renamed');
      assert.deepEqual(await listField(), [
        'colonnade_secret/db/login',
        'colonnade_secret/db/login;env=stage',
      ]);

      await page.getByRole('heading', { name: 'db/login stage' }).waitFor();
      await tab.button('Move').click();
      await page.getByLabel('Move it to').fill(`${MASTER}/www-1`);
      await tab.waitForText('Move its other values too: the shared value');
      await confirm('Move', '', 'was moved to www-1');
      assert.deepEqual(await listField('tgt_id'), ['www-1', 'www-1']);
      await undo();
      assert.deepEqual(await listField('tgt_id'), ['sites', 'sites']);
      await tab.goTo(WWW_SCREEN);
      await tab.waitForText('other values for stage');

      await tab.goTo('collections/sites');
      await tab.button('Put all pillars back…').click();
      const yesterday = new Date(Date.now() - 86_400_000).toISOString().slice(0, 16);
      await page.getByLabel('As they were at').fill(yesterday);
      await confirm('Save 2 changes', '', '2 pillars put back');
      await setEnvs([]);
    });

    test('a pillar is renamed, moved, deleted and restored, each with a reason, and Undo reverses it', async () => {
      const { pid } = await write.pillar(SITES, 'banner', 'hello');
      await write.pillar(SITES, 'taken', 'x');
      await tab.goTo(`pillars/${pid}`);
      await tab.button('Rename').click();
      await tab.page.getByLabel('New name').fill('taken');
      await confirm('Rename', '', 'sites already has a pillar named taken');
      await tab.page.getByLabel('New name').fill('gree\u200bting');
      await tab.waitForText('contains an invisible character');
      await tab.page.getByLabel('New name').fill('greeting');
      await confirm('Rename', 'clearer', 'banner was renamed to greeting');
      assert.deepEqual(await fetchNewestFields(pid, 'name', 'reason'), ['greeting', 'clearer']);
      await tab.page.locator('.version q', { hasText: 'clearer' }).waitFor();
      await undo();
      assert.deepEqual(await fetchNewestFields(pid, 'name'), ['banner']);

      await tab.goTo(`pillars/${pid}`);
      await tab.button('Move').click();
      await tab.page.getByLabel('Move it to').fill('base');
      await tab.waitForText('All minions will get this value');
      await tab.page.getByLabel('Move it to').fill('www');
      await tab.waitForText(`Enter a full name, such as ${MASTER}/www-1`);
      assert.deepEqual(await findAccessibilityProblems(tab.page), []);
      await tab.page.getByLabel('Move it to').fill(`${MASTER}/www-1`);
      await confirm('Move', 'only here', 'banner was moved to www-1');
      assert.deepEqual(await fetchNewestFields(pid, 'tgt_id', 'reason'), ['www-1', 'only here']);
      await undo();
      assert.deepEqual(await fetchNewestFields(pid, 'tgt_id'), ['sites']);

      await tab.goTo(`pillars/${pid}`);
      await tab.button('Delete').click();
      await tab.waitForText('It is in force on 1 minion');
      await confirm('Delete', 'unused', 'banner was deleted from sites');
      assert.deepEqual(await fetchNewestFields(pid, 'op', 'reason'), ['delete', 'unused']);
      await tab.goTo('activity?show=deleted');
      await tab.page.getByRole('link', { name: 'banner' }).click();
      await tab.button('Restore').click();
      await confirm('Save', 'used after all', 'banner was put back');
      assert.deepEqual(await fetchNewestFields(pid, 'op', 'value', 'reason'), [
        'restore',
        'hello',
        'used after all',
      ]);
    });

    test('deleting a pillar shows no error while its versions reload', async () => {
      const { page } = tab;
      await tab.goTo(`pillars/${(await write.pillar(SITES, 'brief', 1n)).pid}`);
      await tab.button('Delete').click();
      await page.locator('.reach').waitFor();
      const checked = Promise.withResolvers<void>();
      await page.route('**/versions?*', (route) => checked.promise.then(() => route.continue()));
      try {
        await confirm('Delete', '', 'brief was deleted from sites');
        await page.locator('.reach').waitFor({ state: 'detached' });
      } finally {
        checked.resolve();
        await page.unrouteAll({ behavior: 'wait' });
      }
    });

    test('a pillar of a deleted collection is restored once the collection exists again', async () => {
      await write.collection('fair');
      const { pid } = await write.pillar({ tgt_type: 'collection', collection_id: 'fair' }, 'stand', 1n);
      await write.remove(pid);
      await callApi('DELETE', '/collections/fair', undefined, { 'if-match': '*' });
      await tab.goTo(`pillars/${pid}`);
      await tab.button('Restore').click();
      await tab.waitForText('Put stand back for fair');
      await confirm('Save', '', 'fair no longer exists. Recreate it first');
      await write.collection('fair');
      await confirm('Save', '', 'stand was put back');
    });

    test('the confirmation of a rotation names the pillar', async () => {
      const outline = { '!generate': { type: 'password' } };
      const { pid } = await callApi('POST', '/pillars', { ...SITES, name: 'cookie_key', outline });
      await tab.goTo(`pillars/${pid}`);
      await tab.button('Rotate').click();
      await confirm('Rotate for all its minions', '', 'cookie_key was rotated');
    });

    test('a form does not act on a version that it has not shown', async () => {
      const { pid } = await write.pillar(SITES, 'raced', 'one');
      for (const action of ['Delete', 'Seal']) {
        await tab.goTo(`pillars/${pid}`);
        await tab.button(action).click();
        await write.update(pid, action);
        await confirm(action, '', 'changed raced in the meantime');
        assert.deepEqual(await fetchNewestFields(pid, 'op', 'value'), ['update', action]);
      }
    });

    test('a secret string is copied exactly, and never enters the page', async () => {
      const { ssh_key, crlf_file } = await generateByteExactFiles();
      const text = ssh_key + crlf_file;
      const { pid } = await write.pillar(SITES, 'deploy_key', text);
      await tab.goTo(`pillars/${pid}`);
      assert.equal(await copy('Copy the value'), text);
      await tab.button('Seal').click();
      await confirm('Seal', 'it is a key', 'deploy_key is now a secret');
      assert.deepEqual(await fetchNewestFields(pid, 'is_secret', 'reason'), [true, 'it is a key']);
      await tab.page.evaluate("navigator.clipboard.writeText('')");
      assert.equal(await copy('Copy the secret'), text);
      assert.doesNotMatch(await tab.page.content(), /OPENSSH/u);
    });

    test('a large value is shown as a collapsible tree, with the origin of each field and changes listed by path', async () => {
      const { page } = tab;
      await write.pillar(ROOT, 'colonnade_merge', { vhosts: 'deep' });
      const { pid } = await write.pillar(SITES, 'vhosts', buildSites('/srv/old'));
      await write.pillar({ tgt_type: 'minion', master: MASTER, minion_id: 'www-1' }, 'vhosts', {
        site9: { listen: 8443n },
      });
      await write.update(pid, buildSites('/srv/new'));
      await tab.goTo(`${WWW_SCREEN}?key=vhosts`);
      await tab.row('site9:root was /srv/old').waitFor();
      const site = page.getByRole('button', { name: /^site9 2 fields/u });
      assert.match((await site.textContent()) ?? '', /www-1 \+ sites$/u);
      assert.equal(await page.locator('.field').count(), 0);
      await site.click();
      assert.deepEqual(await page.locator('.field > :not(button)').allInnerTexts(), [
        'listen',
        '8443',
        'www-1',
        'root',
        '/srv/new',
        'sites',
      ]);
      assert.equal(await copy('Copy site9:root'), '/srv/new');
      await tab.button('Show more of the 40').click();
      await page.getByRole('button', { name: /^site39/u }).waitFor();
      assert.deepEqual(await findAccessibilityProblems(page), []);
      await tab.goTo(`pillars/${pid}`);
      assert.equal(
        await page.getByRole('list', { name: 'Changes' }).textContent(),
        'site9:root: "/srv/old" → "/srv/new"',
      );
      await page.keyboard.press('Control+k');
      await page.keyboard.insertText('=srv/site37');
      await tab.waitForText('site37:root: "/srv/site37"');
      await page.keyboard.press('Escape');
    });

    test('a key in a mapping of 1,500 is found on the page and in the editor', async () => {
      const { page } = tab;
      const users = Object.fromEntries(Array.from({ length: 1500 }, (_, i) => [`user${i}`, `uid-${i}`]));
      await tab.goTo(`pillars/${(await write.pillar(SITES, 'users', users)).pid}`);
      for (const query of ['USER1234', 'uid-1234']) {
        await page.getByLabel('Find a field').fill(query);
        await tab.waitForText('1 of 1,500 fields');
        assert.deepEqual(await page.locator('.field > span').allInnerTexts(), ['user1234', 'uid-1234']);
      }
      await tab.button('Change').click();
      await getEditorField(page).press('Control+f');
      await page.keyboard.type('UID-123');
      for (const key of ['Enter', 'Enter']) await page.keyboard.press(key);
      await page.locator('.cm-line:has(.cm-searchMatch-selected)', { hasText: 'user1230' }).waitFor();
      await page.keyboard.press('Escape');
      await page.locator('.cm-search').waitFor({ state: 'detached' });
      await page.keyboard.insertText('gid-');
      await tab.waitForText('user1230: "uid-1230" → "gid-0"');
      await tab.button('Find').click();
      await page.locator('.cm-search input:focus').waitFor();
      await tab.button('Discard draft').click();
    });

    test('on a laptop, a minion with many scopes has whole headings and room for its values', async () => {
      const { page } = tab;
      const ids = ['region', 'site-fra', 'linux', 'live', 'live-web', 'live-shop'];
      for (const id of ids) await write.collection(id);
      await write.minion(MASTER, 'till-1', ids);
      const { pid } = await write.pillar(
        { ...SITES, collection_id: 'live-shop' },
        'db',
        'the.database.before.example',
      );
      await write.update(pid, 'db-7.fra.example');
      await page.setViewportSize({ width: 1366, height: 768 });
      await tab.goTo(`minions/${MASTER}/till-1`);
      await tab.row('db-7.fra.example').getByText('was').waitFor();
      const clippedTexts = await page.evaluate<
        string[]
      >(`[...document.querySelectorAll('.cols a, .key .value > span')]
        .filter((element) => element.scrollWidth > element.clientWidth || element.scrollHeight > element.clientHeight)
        .map((element) => element.textContent)`);
      await page.setViewportSize(DESKTOP);
      assert.deepEqual(clippedTexts, []);
    });

    test("an editor's activity has one row for the values of a per-minion recipe", async () => {
      await write.collection('kiosks');
      for (const i of [1, 2, 3]) await write.minion(MASTER, `kiosk-${i}`, ['kiosks']);
      const outline = { pin: { '!generate': { type: 'password', per: 'minion' } } };
      const { pid } = await callApi('POST', '/pillars', {
        ...SITES,
        collection_id: 'kiosks',
        name: 'door',
        outline,
      });
      await waitFor(
        'the generated values',
        async () =>
          ((await callApi('POST', '/pillars/search', { name_prefix: 'generated/' })).items as Row[])
            .length === 3,
        LONG_WAIT,
      );
      await tab.signIn((await addUser(world, { sub: 'clerk', roles: ['editor'] })).token, 'activity');
      await tab.waitForText('generated 3 per-minion values of door:pin in kiosks');
      assert.equal(await tab.page.locator('.event', { hasText: 'generated/' }).count(), 0);
      await write.remove(String(pid));
      await tab.signIn(world.stack.secrets.adminToken);
      await waitUntilLoaded(tab.page);
    });

    test('a link to a pillar that the minion lacks says so, and Back on a phone leads to the list', async () => {
      const { page } = tab;
      await tab.goTo(`${WWW_SCREEN}?key=nope`);
      await tab.waitForText('www-1 has no pillar nope');
      assert.equal(await tab.button(/^Put back/u).count(), 0);
      await page.setViewportSize(PHONE);
      await tab.goTo(WWW_SCREEN);
      await tab.row('vhosts').click();
      await page.locator('.why').waitFor();
      await page.goBack();
      await page.locator('.why').waitFor({ state: 'hidden' });
      await tab.row('vhosts').waitFor();
      await page.setViewportSize(DESKTOP);
    });

    test('the activity names the scope, the count, the collections, the user and the reason', async () => {
      const { pid } = await write.pillar(SITES, 'ttl', 1n);
      const [at] = await fetchNewestFields(pid, 'clock');
      await write.update(pid, 2n);
      const restore = { pillarenv: (await fetchNewestFields(pid, 'pillarenv'))[0], at };
      const { etag } = await callApi('POST', '/scopes/restore', { ...restore, dry_run: true });
      await callApi('POST', '/scopes/restore', restore, {
        'if-match': String(etag),
        'colonnade-reason': 'Ticket%201',
      });
      await fetch(`${world.stack.api.url}/import`, {
        method: 'POST',
        headers: {
          authorization: `Bearer ${world.stack.secrets.adminToken}`,
          'content-type': 'application/x-ndjson',
        },
        body: '{"kind":"pillar","tgt_type":"root","name":"shell","value":"sh"}\n',
      });
      await write.minion(MASTER, 'www-2', ['sites']);
      await callApi('PUT', `/masters/${MASTER}/minions/www-2`, { collections: [] }, { 'if-match': '*' });
      await callApi('DELETE', `/tokens/${(await addUser(world, { sub: 'leaver', roles: ['viewer'] })).id}`);
      await waitForAuditRecord('resource=tokens&verb=delete');
      await tab.goTo('activity');
      for (const text of [
        /put back 1 pillar of collection sites.*Ticket 1/u,
        'imported pillars: 1 created, 0 updated',
        /changed minion www-2.*\(collections: sites → none\)/u,
        /deleted token \w+ \(user: leaver\)/u,
      ])
        await tab.waitForText(text);
    });

    test('markup, invisible characters and bidirectional overrides are escaped on every screen', async () => {
      const { api } = await addUser(world, { sub: 'eve\u202e', roles: ['editor'] });
      const collection = '<i>c\u200b';
      const minion = 'm\u202etxt';
      await createEstateWriter(api).collection(collection);
      await createEstateWriter(api).minion(MASTER, minion, [collection]);
      const target = { tgt_type: 'collection', collection_id: collection };
      const { pid } = await createEstateWriter(api).pillar(target, '<b>n\u200b', {
        'k\u202e': '<img src=x>\u009b',
      });
      await waitForAuditRecord(`name=${encodeURIComponent('<b>n\u200b')}`);
      for (const screen of [
        `minions/${MASTER}/${encodeURIComponent(minion)}`,
        `pillars/${pid}`,
        `collections/${encodeURIComponent(collection)}`,
        'activity',
        'overview',
      ]) {
        await tab.goTo(screen);
        await tab.waitForText('<b>n\\u200b');
        await tab.waitForText('m\\u202etxt');
        if (screen === 'activity') await tab.waitForText('created collection <i>c\\u200b');
        assert.doesNotMatch((await tab.page.textContent('#app')) ?? '', /[\u200b\u202e\u009b]/u, screen);
      }
    });

    test('the overview shows what is waiting, expiring and changed, and the health screen leads with numbers', async () => {
      await addUser(world, { sub: 'intern', roles: ['viewer'], expires_in_s: 20 * 86_400 + 3600 });
      await callApi('POST', '/inventories', { master: MASTER, minion_id: 'new-1', hostname: 'new-1' });
      await write.pillar(ROOT, 'fresh', 'today');
      await waitForAuditRecord('name=fresh');
      await tab.signIn(world.stack.secrets.adminToken);
      const waitForCard = (name: string, text: string | RegExp) =>
        tab.page.getByRole('region', { name }).getByText(text).first().waitFor(SURVEY_WAIT);
      await waitForCard('Waiting for you', 'Accept or refuse 1 pending minion');
      await waitForCard('Expires', 'The token for intern');
      await waitForCard('Health', 'No minion has received a pillar yet');
      await waitForCard('Changed in the last day', 'created fresh in base');
      await tab.goTo('health');
      await tab.waitForText('20 days to the next expiry');
    });

    test('minions show their states, and the overview says that everything works once one is served', async () => {
      const bridge = world.bridge(await world.addMaster('stated'));
      const request = (minionId: string, pillarenv: string) =>
        waitFor(
          `the state of ${minionId}`,
          async () => {
            await bridge.requestPillar({ minionId, pillarenv });
            const { last_served_at, error } = await callApi('GET', `/masters/stated/minions/${minionId}`);
            return pillarenv === 'auto' ? last_served_at && !error : (error as Row).code === 'forbidden';
          },
          LONG_WAIT,
        );
      await request('fine-1', 'auto');
      await request('lost-1', 'minion_id:fine-1;master:stated');
      await tab.goTo('minions');
      await tab.row('fine-1').getByText('asked').waitFor();
      await tab.page.getByLabel('State', { exact: true }).selectOption('failed');
      await tab.row('fine-1').waitFor({ state: 'detached' });
      await tab.row(/lost-1.*Failed.*not meant for this minion/u).click();
      await tab.waitForText('Its last request failed, so it got no pillar.');
      await request('lost-1', 'auto');
      await tab.signIn(world.stack.secrets.adminToken);
      await tab.waitForText('Everything is working', SURVEY_WAIT);
      await tab.waitForText('Salt gets pillars: yes.');
      for (const path of ['/minions/fine-1', '/minions/lost-1', ''])
        await callApi('DELETE', `/masters/stated${path}`, undefined, { 'if-match': '*' });
    });

    test('a lookup secret lists its users, and is taken from them only on purpose', async () => {
      const bridge = world.bridge(await world.addMaster('asking'));
      const secret = { name: 'colonnade_secret/mail', outline: { '!secret': 'x' }, hidden: true };
      const { pid } = await callApi('POST', '/pillars', { ...ROOT, ...secret });
      await waitFor(
        'the record of use',
        async () => {
          await bridge.requestPillar({ minionId: 'mail-1', pillarenv: 'auto', secret: 'mail' });
          return ((await callApi('GET', `/pillars/${pid}/reach`)).lookup as Row).users === 1;
        },
        LONG_WAIT,
      );
      await tab.goTo(`pillars/${pid}`);
      await tab.waitForText('used by 1 of');
      await tab.row('mail-1').getByText('uses it').waitFor();
      const reachRequests = new Set(tab.addresses.filter((address) => address.includes(`${pid}/reach`)));
      assert.equal(reachRequests.size, 1, 'the summary and the list come from the same request');
      await tab.page.locator('.version').getByRole('link', { name: 'mail-1' }).waitFor();
      await tab.waitForText("!!binary {{ salt['colonnade.secret']('mail') | base64_encode }}");
      await tab.button('Delete').click();
      await confirm('Delete', '', 'Minions use this secret');
      const question = tab.page.getByRole('dialog', { name: 'Minions use this secret' });
      await question.getByText('asking/mail-1').waitFor();
      assert.equal(await tab.button('Save anyway').isEnabled(), false);
      await question.getByLabel('They no longer need it').check();
      await tab.button('Save anyway').click();
      await tab.waitForText('was deleted');
      for (const path of ['/minions/mail-1', ''])
        await callApi('DELETE', `/masters/asking${path}`, undefined, { 'if-match': '*' });
    });

    test('a narrow role starts at its collections, and gets only buttons that work', async () => {
      const { page } = tab;
      const { pid } = await write.pillar(SITES, 'pin', '1234', true);
      const roles = [
        { role: 'editor', collections: ['sites'] },
        { role: 'viewer', tgt_types: ['root'] },
      ];
      const { token } = await addUser(world, { sub: 'web-team', scoped_roles: roles });
      const refusedUrls: string[] = [];
      const recordRefusal = (response: { status(): number; url(): string }) =>
        response.status() === 403 && refusedUrls.push(response.url());
      page.on('response', recordRefusal);
      await tab.signIn(token);
      await tab.waitForText('Your collection: sites');
      await tab.waitForText('created pin in sites');
      for (const screen of ['overview', WWW_SCREEN, 'health', 'activity']) {
        await tab.goTo(screen);
        await tab.waitForText('Your role does not cover');
      }
      const listButtons = async (id: string) => {
        await tab.goTo(`pillars/${id}`);
        await tab.waitForText('Your role does not cover all minions');
        return await page.locator('.version :is(.row, .secret) > button').allInnerTexts();
      };
      assert.deepEqual(await listButtons(pid), ['Change', 'Delete']);
      assert.deepEqual(await listButtons((await write.pillar(ROOT, 'others', 1n)).pid), []);
      assert.deepEqual(await listButtons((await write.pillar(SITES, 'schedule', {})).pid), []);
      await tab.goTo(`pillars/${(await write.pillar(SITES, 'movable', 1n)).pid}`);
      await tab.button('Move').click();
      await page.getByLabel('Move it to').fill(`${MASTER}/www-1`);
      await tab.waitForText('Your role does not cover any collection or minion with this name');
      page.off('response', recordRefusal);
      assert.deepEqual(refusedUrls, []);
    });
  });
}
