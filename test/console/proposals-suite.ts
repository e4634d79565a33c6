import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { type ConsoleTab, findAccessibilityProblems, waitUntilLoaded } from './browser.ts';
import { getEditorField, readEditorText } from './editor.ts';
import { addUser, MASTER } from './estate.ts';
import { createKeyboard } from './keyboard.ts';

const MARKUP = '<img src=x> **Größer** 100% `now`';
const WEB_SCREEN = `minions/${MASTER}/web-01`;
const PROD = { tgt_type: 'collection', collection_id: 'prod' };
const USERS = {
  author: { roles: ['editor'] },
  night: { roles: ['editor'] },
  lead: { roles: ['viewer'] },
  scoped: { scoped_roles: [{ role: 'editor', collections: ['lab'] }] },
};

type Row = Record<string, unknown>;

/**
 * Tests held writes, proposals and owned scopes. Each test continues from the previous one, and the suite leaves a
 * protection in place.
 */
export function testProposals(getContext: () => { world: TestStack; tab: ConsoleTab }): void {
  describe('reviewed changes', () => {
    const tokens = new Map<string, string>();
    const pids = new Map<string, string>();
    let world: TestStack;
    let tab: ConsoleTab;
    let proposalScreen: string;

    before(async () => {
      ({ world, tab } = getContext());
      const write = createEstateWriter(world.api);
      for (const [id = '', parent] of [['prod'], ['prod-shop', 'prod'], ['lab'], ['bench', 'lab']])
        await write.collection(id, parent);
      for (let i = 1; i <= 12; i++) await write.minion(MASTER, `web-${String(i).padStart(2, '0')}`, ['prod']);
      for (const name of ['ntp', 'motd', 'dns']) pids.set(name, (await write.pillar(PROD, name, 'old')).pid);
      pids.set('size', (await write.pillar({ ...PROD, collection_id: 'bench' }, 'size', 'old')).pid);
      for (const [sub, roles] of Object.entries(USERS))
        tokens.set(sub, (await addUser(world, { sub, ...roles })).token);
      await callApi('POST', '/repositories', { id: 'main', owns: [{ kind: 'collection', id: 'lab' }] });
      const protection = { collection: 'prod', approvers: ['lead'], on_call: ['night'] };
      await callApi('PUT', '/protections/prod.eu', protection, { 'if-none-match': '*' });
    });

    async function callApi(method: string, url: string, body?: object, headers?: Record<string, string>) {
      const { value } = await world.api.call(method, url, body && fromPlain(body), headers);
      return toPlain(value ?? null) as Row;
    }
    const fetchValue = async (name: string) => (await callApi('GET', `/pillars/${pids.get(name)}`)).value;
    const signIn = (user: string, screen: string) => tab.signIn(tokens.get(user) ?? '', screen);
    const field = () => getEditorField(tab.page);
    const reasonField = () => tab.page.getByLabel(/^Reason/u).last();
    const dialog = (name: string) => tab.page.getByRole('dialog', { name, exact: true });
    const waitForHeldDialog = () => dialog('Held by the protection prod.eu').waitFor();
    const listDecisions = async () => {
      await waitUntilLoaded(tab.page);
      return await tab.page.locator('.decisions button').allTextContents();
    };
    /** Returns the proposals on the signed-in user's overview. */
    async function listPendingProposals(): Promise<string[]> {
      await tab.goTo('overview');
      await waitUntilLoaded(tab.page);
      const links = tab.page
        .getByRole('region', { name: 'Waiting for you' })
        .locator('li a[href*=proposals]');
      return await links.allTextContents();
    }
    async function save(user: string, name: string, value: string): Promise<void> {
      await signIn(user, `pillars/${pids.get(name)}`);
      await tab.button('Change').click();
      await field().fill(value);
      await tab.button(/^(?:Save|Propose.*…$)/u).click();
    }
    /** Adds a key that refers to `ntp`, which changes the plan of every proposal for `ntp`. */
    const referToNtp = (name: string) =>
      callApi(
        'POST',
        '/pillars?emergency=true',
        { ...PROD, name, outline: { '!ref': 'ntp' } },
        { 'colonnade-reason': name },
      );

    test('a held save keeps its draft, and proposing it does not make it look saved', async () => {
      const { page } = tab;
      await save('author', 'ntp', '<b>new</b>');
      await waitForHeldDialog();
      assert.equal(await tab.button('Emergency').count(), 0);
      assert.ok(await tab.button('Propose').isDisabled());
      await page.keyboard.press('Escape');
      await tab.waitForText('Not done: this change is held by the protection prod.eu.');
      assert.equal(await readEditorText(page), '<b>new</b>');
      await page.keyboard.press('Enter');
      await waitForHeldDialog();
      await reasonField().fill('ä'.repeat(501));
      await tab.waitForText('at most 1000 bytes');
      await reasonField().fill(MARKUP);
      await page.keyboard.press('Enter');
      await tab.waitForText('1 change proposed, not saved.');
      assert.equal(await tab.button('Undo').count(), 0);
      assert.doesNotMatch((await page.textContent('main')) ?? '', /new/u);
      assert.equal(await fetchValue('ntp'), 'old');

      await page.getByRole('link', { name: 'Open the proposal' }).click();
      await tab.waitForText('Effects on 12 minions');
      await tab.waitForText('For all 12 of prod');
      await page.reload();
      await tab.waitForText('needs 1 approval, and has 0');
      proposalScreen = page.url().split('#/')[1] ?? '';
      assert.equal(await page.textContent('h1'), `Proposals / ${MARKUP}`);
      assert.deepEqual(await page.locator('.diff > *').allTextContents(), [
        'old',
        '<b>new</b>',
        'old',
        '<b>new</b>',
      ]);
      assert.deepEqual(await listDecisions(), ['Withdraw']);
    });

    test('the minion search says when its results may be incomplete', async () => {
      const search = tab.page.getByLabel('Find a minion');
      await search.fill('WEB-03');
      await tab.waitForText(/are named in 1 row\. $/u);
      await search.fill('web-12');
      await tab.waitForText('named in 0 rows. They may also be in 1 other row');
      await tab.waitForText('may apply');
    });

    test('a second person approves only the plan that is shown, and applies it', async () => {
      assert.deepEqual(await listPendingProposals(), []);
      await signIn('lead', 'proposals');
      await waitUntilLoaded(tab.page);
      assert.deepEqual(await listPendingProposals(), [`Approve: ${MARKUP}`]);
      await tab.goTo('proposals');
      await tab.row(MARKUP).waitFor();
      await tab.page.keyboard.press('j');
      await tab.page.keyboard.press('Enter');
      await tab.waitForText('Effects on 12 minions');
      assert.deepEqual(await listDecisions(), ['Approve and apply', 'Approve', 'Reject']);
      await tab.button('Approve and apply').click();
      await referToNtp('clock');
      const approval = tab.page.waitForResponse(/\/approve$/u);
      await tab.button('Approve and apply for 12 minions').click();
      assert.equal((await approval).status(), 412);
      await tab.page.locator('.sheets > :first-child:focus', { hasText: 'since you opened it' }).waitFor();
      await tab.waitForText(/^clock$/u);
      assert.deepEqual((await callApi('GET', `/${proposalScreen}`)).approvals, []);
      assert.equal(await fetchValue('ntp'), 'old');
      await tab.button('Approve').click();
      await tab.waitForText('and has 1');

      assert.deepEqual(await listPendingProposals(), ['Acknowledge: clock', `Apply: ${MARKUP}`]);

      await referToNtp('timer');
      await tab.goTo(proposalScreen);
      await tab.waitForText('since lead approved it');
      assert.deepEqual(await listDecisions(), ['Approve and apply', 'Approve', 'Reject']);
      assert.deepEqual(await findAccessibilityProblems(tab.page), []);
      await tab.button('Approve').click();
      await tab.button('Apply').click();
      await tab.button('Apply for 12 minions').click();
      await tab.waitForText('Applied by lead');
      assert.equal(await fetchValue('ntp'), '<b>new</b>');
    });

    test('each draft of a preview becomes a proposal, which its author withdraws or an approver rejects', async () => {
      await signIn('author', WEB_SCREEN);
      for (const name of ['motd', 'dns']) {
        await tab.row(name).click();
        await tab.button('Change').click();
        await field().fill('draft');
        await tab.button('Preview').click();
      }
      await tab.button('Save all').click();
      await waitForHeldDialog();
      await reasonField().fill('Both');
      await tab.button('Propose').click();
      await tab.waitForText('Your change to dns for prod');
      await tab.button('Propose').click();
      await tab.waitForText('2 changes proposed, not saved.');
      assert.equal(await tab.button('Save all').count(), 0);
      for (const [user, step, ending] of [
        ['author', 'Withdraw', 'Withdrawn'],
        ['lead', 'Reject', 'Rejected'],
      ] as const) {
        await signIn(user, 'proposals');
        await tab.row(/Both\s*open/u).click();
        await tab.button(step).click();
        await reasonField().fill(MARKUP);
        await tab.button(step).click();
        await tab.waitForText(new RegExp(`${ending} by ${user}, .*<img src=x>`, 'u'));
      }
      assert.deepEqual([await fetchValue('motd'), await fetchValue('dns')], ['old', 'old']);
    });

    test('a user on call writes in an emergency, and an approver acknowledges it', async () => {
      await save('night', 'motd', 'urgent');
      await waitForHeldDialog();
      await reasonField().fill('Clocks drift');
      assert.deepEqual(await findAccessibilityProblems(tab.page), []);
      await tab.button('Emergency').click();
      await tab.waitForText('motd was saved');
      assert.equal(await fetchValue('motd'), 'urgent');
      await tab.button('Undo').click();
      await reasonField().fill('Back again');
      await tab.button('Propose').click();
      await tab.waitForText('1 change proposed, not saved.');

      await tab.goTo('proposals');
      await tab.row('Clocks drift').waitFor();
      assert.deepEqual(await tab.page.locator('.offer b').allTextContents(), [
        'Clocks drift',
        'timer',
        'clock',
        'Back again',
        'Both',
        'Both',
        MARKUP,
      ]);
      assert.deepEqual(await findAccessibilityProblems(tab.page), []);
      await tab.page.getByLabel('Filter proposals').fill('dns');
      await tab.row('Clocks drift').waitFor({ state: 'detached' });
      await tab.row(/Both.*dns in collection prod/u).waitFor();
      await tab.page.getByLabel('Filter proposals').fill('');
      await tab.row('Clocks drift').click();
      await tab.waitForText('An approver must acknowledge it');
      assert.deepEqual(await listDecisions(), []);
      await signIn('lead', 'health');
      await tab.page.locator('.needs li', { hasText: 'Clocks drift' }).getByRole('link').click();
      await tab.page.locator('.diff ins', { hasText: 'urgent' }).waitFor();
      await tab.button('Acknowledge').click();
      await reasonField().press('Enter');
      await tab.waitForText('Acknowledged by lead');
      await tab.goTo(`pillars/${pids.get('motd')}`);
      await tab.waitForText('night changed it in an emergency (review)');
      await tab.goTo('activity');
      await tab.waitForText('night changed motd in prod in an emergency (review)');
    });

    test('Activity tells proposals, held writes and emergencies from ordinary changes', async () => {
      await waitFor('the audit record of the last proposal', async () => {
        const { items } = await callApi('GET', '/audit?user=night&name=motd&kind=change');
        return (items as Row[]).some(({ status }) => status === 202);
      });
      await tab.signIn(world.stack.secrets.adminToken, 'activity');
      const entry = (text: string | RegExp) => tab.page.locator('.event', { hasText: text }).first();
      await entry('night changed motd in prod in an emergency (review)').waitFor();
      await entry(/author tried to change ntp.*, which needs approval/u).waitFor();
      await entry("lead applied author's proposal to change ntp in prod").waitFor();
      await entry('lead rejected proposal').waitFor();
      await entry('author withdrew proposal').waitFor();
      // The request that applied the proposal has a record too, but it would only repeat the change's row.
      assert.equal(
        await tab.page.locator('.event', { hasText: "lead applied author's proposal" }).count(),
        1,
      );
      await entry('author proposed to change dns').getByRole('link', { name: 'proposal' }).click();
      await tab.waitForText(/(Withdrawn|Rejected) by/u);
    });

    test('a user on call can save what a schema refuses, and the emergency names the skipped check', async () => {
      const headers = { 'if-none-match': '*', 'colonnade-reason': 'Short names' };
      await callApi('PUT', '/schemas/root:dns?emergency=true', { schema: { maxLength: 8 } }, headers);
      await save('night', 'dns', 'far too long');
      await dialog('Refused by a schema').waitFor();
      await reasonField().fill('Resolver down');
      await tab.button('Emergency').click();
      await tab.waitForText('dns was saved');
      await tab.goTo('proposals');
      await tab.row('Resolver down').click();
      await tab.page.getByLabel('Skipped checks').getByText('more than 8 characters').waitFor();
    });

    test('a reviewer reveals a proposed secret', async () => {
      const secret = { ...PROD, name: 'sshd', value: 'root may log in', is_secret: true };
      const { id } = await callApi('POST', '/pillars?propose=true', secret, { 'colonnade-reason': 'SSH' });
      const { token } = await addUser(world, { sub: 'reader', roles: ['secret-reader'] });
      await tab.signIn(token, `proposals/${id}`);
      await tab.button('Reveal for 30 s').click();
      await tab.waitForText('root may log in');
    });

    test('a proposed change to a long text shows only the changed line and its context', async () => {
      const text = Array.from({ length: 40 }, (_, i) => `server app${i + 1}:8080;\n`).join('');
      const headers = { 'colonnade-reason': 'A port', 'if-match': '*' };
      const { pid } = await createEstateWriter(world.api).pillar(
        { ...PROD, collection_id: 'bench' },
        'vhost',
        text,
      );
      const value = text.replace('app30:8080', 'app30:9090');
      const { id } = await callApi('PUT', `/pillars/${pid}?propose=true`, { value }, headers);
      await signIn('lead', `proposals/${id}`);
      await tab.waitForText('… 26 unchanged lines');
      assert.deepEqual(await tab.page.locator('.diff > :is(del, ins)').allTextContents(), [
        'server app30:8080;',
        'server app30:9090;',
      ]);
      assert.deepEqual(await findAccessibilityProblems(tab.page), []);
      await callApi('POST', `/proposals/${id}/close`);
    });

    test('a proposal with undisclosed effects does not claim to affect no minions', async () => {
      const outline = { '!generate': { type: 'password' } };
      const pillar = { ...PROD, collection_id: 'bench', name: 'key', outline };
      const { id } = await callApi('POST', '/pillars?propose=true', pillar, { 'colonnade-reason': 'A key' });
      await signIn('lead', `proposals/${id}`);
      await tab.waitForText('the effects do not show all of them');
      assert.equal(await tab.page.getByLabel('Effects', { exact: true }).count(), 0);
    });

    test('a change below a repository-owned collection sends a reason, even from a scoped role', async () => {
      await save('author', 'size', 'large');
      await dialog('Owned by the repository main').waitFor();
      await reasonField().fill(MARKUP);
      assert.equal(await fetchValue('size'), 'old');
      await tab.button('Save').last().click();
      await tab.waitForText('size was saved');
      const { items } = await callApi('GET', `/pillars/${pids.get('size')}/versions?order=newest`);
      assert.ok(JSON.stringify((items as Row[])[0]).includes(MARKUP));
      await save('scoped', 'size', 'small');
      await dialog('Owned by the repository main').getByLabel('Reason').fill('Smaller');
      await tab.button('Save').last().click();
      await tab.waitForText('size was saved');
    });

    test('"Save all" keeps the link to a proposal when a later draft is not saved', async () => {
      await signIn('author', WEB_SCREEN);
      for (const name of ['motd', 'dns']) {
        await tab.row(name).click();
        await tab.button('Change').click();
        await field().fill('later');
        await tab.button('Preview').click();
      }
      await tab.button('Save all').click();
      await waitForHeldDialog();
      await reasonField().fill('First');
      await tab.button('Propose').click();
      await tab.waitForText('Your change to dns for prod');
      await tab.button('Cancel').click();
      await tab.page.getByRole('link', { name: 'Proposed: motd for prod' }).waitFor();
      await tab.button('Discard').click();
    });

    test('a single-field override is not proposed until its merge setting is applied', async () => {
      const layers = [
        { tgt_type: 'root', name: 'limits', value: { old: 0 } },
        { ...PROD, name: 'limits', value: { soft: 1, hard: 2 } },
      ];
      for (const layer of layers)
        await callApi('POST', '/pillars?emergency=true', layer, { 'colonnade-reason': 'Limits' });
      await tab.goTo(`${WEB_SCREEN}?key=limits`);
      await tab.button('Set here for web-01').click();
      await field().fill('soft: 5');
      await tab.button('Propose for 1 minion…').click();
      await waitForHeldDialog();
      await reasonField().fill('Merge');
      await tab.button('Propose').click();
      await tab.waitForText('Save this draft again once the proposal is applied');
      await tab.button('Discard draft').click();
    });

    test('an outdated proposal keeps its value, and can only be rejected', async () => {
      const set = (query: string, value: string, reason: string) =>
        callApi(
          'PUT',
          `/pillars/${pids.get('dns')}?${query}`,
          { value },
          { 'colonnade-reason': reason, 'if-match': '*' },
        );
      await set('propose=true', 'slow', 'Overtaken');
      await signIn('lead', 'proposals');
      await waitUntilLoaded(tab.page);
      assert.ok((await listPendingProposals()).includes('Approve: Overtaken'));
      await set('emergency=true', 'fast', 'Faster');
      await tab.goTo('proposals');
      await tab.row(/Overtaken\s*outdated/u).click();
      await tab.waitForText('It cannot be applied');
      await tab.page.locator('.diff ins', { hasText: 'slow' }).waitFor();
      assert.deepEqual(await listDecisions(), ['Reject']);
      assert.ok(!(await listPendingProposals()).includes('Approve: Overtaken'));
    });

    test('the approver sees the pillars of a minion that becomes protected', async () => {
      const write = createEstateWriter(world.api);
      await write.minion(MASTER, 'joiner', []);
      await write.pillar({ tgt_type: 'minion', master: MASTER, minion_id: 'joiner' }, 'sudoers', 'intern');
      const headers = { 'colonnade-reason': 'Join', 'if-match': '*' };
      const url = `/masters/${MASTER}/minions/joiner?propose=true`;
      const { id } = await callApi('PUT', url, { collections: ['prod'] }, headers);
      await signIn('lead', `proposals/${id}`);
      await tab.waitForText(`${MASTER}/joiner joins prod.`);
      await tab.waitForText('Pillars of 1 newly protected minion');
      const row = tab.page.getByLabel('Newly protected minions').locator('li', { hasText: 'sudoers' });
      assert.deepEqual(await row.locator('ins, a').allTextContents(), ['"intern"', `${MASTER}/joiner`]);
      assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    });

    async function readSafeguards(selector = '.safeguards'): Promise<string> {
      const box = tab.page.locator(selector);
      await box.waitFor();
      return (await box.allInnerTexts()).join();
    }

    test('collections, pillars and the editor show their safeguards before anything is saved', async () => {
      const { page } = tab;
      const readScreenSafeguards = async (screen: string) => {
        await tab.goTo(screen);
        return await readSafeguards('.title .safeguards');
      };
      await signIn('author', 'overview');
      await waitUntilLoaded(page);
      const prod = await readScreenSafeguards('collections/prod');
      assert.match(
        prod,
        /prod\.eu requires 1 approval from lead.*Schema\s+Values are checked for dns.*Open proposals/su,
      );
      assert.doesNotMatch(prod, /Repository|Overtaken/u);
      const bench = await readScreenSafeguards('collections/bench');
      assert.match(bench, /if it affects a minion in prod.*Managed in git by main.*A key by/su);
      assert.doesNotMatch(bench, /requires/u);
      const motd = await readScreenSafeguards(`pillars/${pids.get('motd')}`);
      assert.match(motd, /requires 1 approval.*Back again by night/su);
      assert.doesNotMatch(motd, /Schema|SSH/u);
      await readScreenSafeguards(`pillars/${pids.get('dns')}`);
      await page.getByText('Defined in base').click();
      await tab.waitForText('"maxLength": 8');
      assert.deepEqual(await findAccessibilityProblems(page), []);
      await tab.goTo(`${WEB_SCREEN}?key=motd`);
      await tab.button('Set here for web-01').click();
      await page.getByLabel('Outcome').getByText('prod.eu requires 1 approval').waitFor();
    });

    test('a narrow role sees the safeguards that it may read, and no errors', async () => {
      await callApi(
        'PUT',
        '/schemas/collection:bench:size',
        { schema: { maxLength: 8 } },
        { 'if-none-match': '*' },
      );
      const refusedUrls: string[] = [];
      const recordRefusal = (response: { status(): number; url(): string }) =>
        response.status() === 403 && refusedUrls.push(response.url());
      tab.page.on('response', recordRefusal);
      await signIn('scoped', 'collections/bench');
      assert.match(
        await readSafeguards(),
        /^Repository\s+Managed in git by main\..*\s+Schema\s+Values are checked for size\.$/u,
      );
      await tab.goTo(`pillars/${pids.get('size')}`);
      assert.match(await readSafeguards(), /\sSchema\s+Defined in bench$/u);
      const scoped_roles = ['editor', 'secret-reader'].map((role) => ({ role, collections: ['prod-shop'] }));
      await tab.signIn((await addUser(world, { sub: 'shop', scoped_roles })).token, 'collections/prod-shop');
      assert.match(await readSafeguards(), /^Protection\s+prod\.eu requires 1 approval/u);
      await tab.goTo('overview');
      await tab.waitForText('you need a role that can read the whole estate');
      assert.equal(await tab.page.locator('.facts').getByRole('link', { name: 'prod-shop' }).count(), 1);
      tab.page.off('response', recordRefusal);
      assert.deepEqual(refusedUrls, []);
    });

    test("the reason given for a repository's pillar survives a schema's refusal", async () => {
      await createEstateWriter(world.api).minion(MASTER, 'rig-1', ['bench']);
      const ownerDialog = dialog('Owned by the repository main');
      await save('author', 'size', 'far too large');
      await ownerDialog.getByLabel('Reason').fill('Ticket 7');
      await ownerDialog.getByLabel('Reason').press('Enter');
      await tab.waitForText('more than 8 characters');
      await field().fill('huge');
      await tab.button(/^Save for/u).click();
      assert.equal(await ownerDialog.getByLabel('Reason').inputValue(), 'Ticket 7');
      await ownerDialog.getByLabel('Reason').press('Enter');
      await tab.waitForText('size was saved');
      await tab.page.locator('.version q', { hasText: 'Ticket 7' }).waitFor();
    });

    test('the last approver approves and applies by keyboard, and the count on the tab drops', async () => {
      const { page } = tab;
      const keyboard = createKeyboard(() => tab);
      const value = { workers: 32n, upstreams: ['app-1:8080', 'app-2:8080'] };
      const headers = { 'colonnade-reason': 'More workers for the sale' };
      const { id } = await callApi(
        'POST',
        '/pillars?propose=true',
        { ...PROD, name: 'nginx', value },
        headers,
      );
      const { items } = await callApi('GET', '/proposals');
      const waitingCount = (items as Row[]).filter((candidate) => candidate.waiting).length;
      const waitForCount = (count: number) =>
        page.getByRole('link', { name: `Proposals ${count}`, exact: true }).waitFor();
      await signIn('lead', `proposals/${id}`);
      await waitForCount(waitingCount);
      await waitUntilLoaded(page);
      assert.deepEqual(await page.locator('main h2').allTextContents(), [
        'Changes',
        'Effects on 12 minions',
        'Pillars',
        'Approvals',
      ]);
      await keyboard.activate('Skip to content');
      for (const key of ['Tab', 'Tab']) await keyboard.press(key);
      await keyboard.focused(tab.button('Approve and apply')).waitFor();
      await keyboard.press('Enter');
      await keyboard.focused(tab.button('Approve and apply for 12 minions')).waitFor();
      await keyboard.press('Enter');
      await tab.waitForText('Applied by lead');
      await keyboard.focused(page.locator('main, main *')).waitFor();
      await waitForCount(waitingCount - 1);
    });

    test('an approval that cannot be followed by an apply says so, and still counts', async () => {
      const headers = { 'colonnade-reason': 'Not a secret', 'if-match': '*' };
      const secret = { ...PROD, name: 'region', value: 'eu', is_secret: true };
      const { pid } = await callApi('POST', '/pillars?emergency=true', secret, {
        'colonnade-reason': 'Region',
      });
      const { id } = await callApi('POST', `/pillars/${pid}/unseal?propose=true`, undefined, headers);
      await signIn('lead', `proposals/${id}`);
      await tab.button('Approve and apply').click();
      await tab.page.locator('form.confirm .main').click();
      await tab.waitForText(/Approved, but not applied: .*secret:reveal/u);
      await tab.waitForText('and has 1');
      assert.deepEqual(await listDecisions(), ['Reject']);
      assert.equal((await callApi('GET', `/proposals/${id}`)).state, 'open');
    });
  });
}
