import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, toPlain } from '@colonnade/value';
import { type ConsoleTab, findAccessibilityProblems, waitUntilLoaded } from './browser.ts';
import { getEditorField, readEditorText } from './editor.ts';
import { addUser, MASTER } from './estate.ts';

const KIOSKS = { tgt_type: 'collection', collection_id: 'kiosks' };
const KIOSK_SCREEN = `minions/${MASTER}/kiosk-1`;
const IF_MATCH_ANY = { 'if-match': '*' };

type Row = Record<string, unknown>;

/** Tests that typed work is kept, and that consequences are shown first. It leaves a protection in place. */
export function testDraftsAndConsequences(getContext: () => { world: TestStack; tab: ConsoleTab }): void {
  describe('typed work and consequences', () => {
    let world: TestStack;
    let tab: ConsoleTab;
    let write: ReturnType<typeof createEstateWriter>;
    let pid: string;

    before(async () => {
      ({ world, tab } = getContext());
      write = createEstateWriter(world.api);
      await write.collection('kiosks');
      for (const id of ['kiosk-1', 'kiosk-2']) await write.minion(MASTER, id, ['kiosks']);
      await write.pillar({ tgt_type: 'root' }, 'till', fromPlain({ debug: true, port: 1 }));
      ({ pid } = await write.pillar(KIOSKS, 'till', fromPlain({ port: 80, zone: 'a' })));
      await callApi('POST', '/pillars', { ...KIOSKS, name: 'probe', outline: { '!ref': 'till:port' } });
    });

    async function callApi(method: string, url: string, body?: object, headers = {}) {
      const allHeaders = { 'colonnade-reason': 'Testing', ...headers };
      const { value } = await world.api.call(method, url, body && fromPlain(body), allHeaders);
      return toPlain(value ?? null) as Row;
    }
    const fetchTill = async () => {
      const { keys } = await callApi('GET', `/explain?master=${MASTER}&minion_id=kiosk-1`);
      return (keys as Row[]).find(({ name }) => name === 'till') as { value: Row; winner: Row };
    };
    const signInAsAdmin = (screen: string) => tab.signIn(world.stack.secrets.adminToken, screen);
    const field = () => getEditorField(tab.page);
    const reasonField = () => tab.page.getByLabel(/^Reason/u).last();
    const enter = async (token: string) => {
      await tab.page.getByLabel('API token').fill(token);
      await tab.button('Sign in').click();
    };
    const asksBeforeUnload = () =>
      tab.page.evaluate<boolean>("!dispatchEvent(new Event('beforeunload', { cancelable: true }))");

    test('the editor and "Save all" name the minions and values that change', async () => {
      await signInAsAdmin(`${KIOSK_SCREEN}?key=till`);
      await tab.button('Change').click();
      await field().fill('port: 81\nzone: a');
      const effects = tab.page.getByRole('region', { name: 'Effects' });
      const waitForEffects = () => effects.getByText(/probe.*80.*81.*kiosk-1.*kiosk-2/su).waitFor();
      await waitForEffects();
      await tab.button('Preview').click();
      await tab.page.locator('.tray').getByText('Effects on 2 minions').waitFor();
      await waitForEffects();
      assert.deepEqual(await findAccessibilityProblems(tab.page), []);
      await tab.button('Discard').click();
    });

    test('a reason survives Preview and a reload', async () => {
      await signInAsAdmin(`${KIOSK_SCREEN}?key=till`);
      await tab.button('Change').click();
      await field().fill('port: 80\nzone: b');
      await reasonField().fill('Moved');
      await tab.button('Preview').click();
      await tab.page.locator('.editor').waitFor({ state: 'detached' });
      assert.equal(await reasonField().inputValue(), 'Moved');
      await tab.page.reload();
      await tab.button('Save all').click();
      await tab.waitForText('1 change saved');
      assert.match(JSON.stringify(await callApi('GET', `/pillars/${pid}/versions`)), /Moved/u);
      assert.equal(await asksBeforeUnload(), false);
    });

    test('deleting an override brings the inherited value back, and restoring it merges again', async () => {
      await signInAsAdmin(`${KIOSK_SCREEN}?key=till`);
      const inherited = (await fetchTill()).value;
      await tab.button('Set here for kiosk-1').click();
      await field().fill('port: 8080');
      await tab.button(/^Save for/u).click();
      await tab.waitForText('was created');
      const override = await fetchTill();
      await tab.goTo(`pillars/${override.winner.pid}`);
      await tab.button('Delete').click();
      await waitUntilLoaded(tab.page);
      await tab.button('Delete').click();
      await tab.waitForText('was deleted');
      assert.deepEqual((await fetchTill()).value, inherited);
      await tab.button('Restore').click();
      await tab.button(/^Save/u).click();
      await tab.waitForText('was put back');
      assert.deepEqual((await fetchTill()).value, override.value);
      await tab.button('Undo').click();
      await tab.waitForText('Undone');
      assert.deepEqual((await fetchTill()).value, inherited);
    });

    test("deleting a collection's override stops its merging, unless a later override relies on it", async () => {
      await write.collection('lobby');
      await write.minion(MASTER, 'lobby-1', ['kiosks', 'lobby']);
      const lobby = { tgt_type: 'collection', collection_id: 'lobby' };
      const fetchValue = async () => {
        const { keys } = await callApi('GET', `/explain?master=${MASTER}&minion_id=lobby-1`);
        return (keys as Row[]).find(({ name }) => name === 'till')?.value as Row;
      };
      const inherited = await fetchValue();
      await write.pillar(lobby, 'colonnade_merge', fromPlain({ till: 'deep' }));
      const override = await write.pillar(lobby, 'till', fromPlain({ port: 8080 }));
      const merged = await fetchValue();
      const remove = async () => {
        await signInAsAdmin(`pillars/${override.pid}`);
        await tab.button('Delete').click();
        await tab.page.getByLabel(/^Also remove/u).waitFor();
        await tab.button('Delete').click();
        await tab.waitForText('was deleted');
      };
      await remove();
      assert.deepEqual(await fetchValue(), inherited);
      await tab.button('Restore').click();
      await tab.button(/^Save/u).click();
      await tab.waitForText('was put back');
      assert.deepEqual(await fetchValue(), merged);

      const minion = { tgt_type: 'minion', master: MASTER, minion_id: 'lobby-1' };
      await write.pillar(minion, 'till', fromPlain({ port: 9 }));
      await remove();
      assert.deepEqual(await fetchValue(), { ...merged, port: 9 });
      await callApi('PUT', `/masters/${MASTER}/minions/lobby-1`, { collections: ['lobby'] }, IF_MATCH_ANY);
    });

    test('a picked member and the time of a scope restore survive a reload', async () => {
      await signInAsAdmin('collections/lobby');
      await tab.button('Add a minion').click();
      await tab.page.getByRole('combobox', { name: 'Minion' }).fill('kiosk-2');
      await tab.page.getByRole('option', { name: /kiosk-2/u }).click();
      await tab.page.reload();
      await tab.button('Add a minion').click();
      await tab.waitForText(/kiosk-2.*will be in/u);
      await tab.button('Cancel').click();

      const time = () => tab.page.getByLabel('As they were at');
      await tab.button('Put all pillars back…').click();
      await time().fill('2026-01-31T12:00');
      await tab.page.reload();
      await tab.button('Put all pillars back…').click();
      assert.equal(await time().inputValue(), '2026-01-31T12:00');
      await tab.button('Cancel').click();
      assert.equal(await asksBeforeUnload(), false);
    });

    test('a form outlasts a revoked token, and is discarded only after a question', async () => {
      const cleo = { sub: 'cleo', roles: ['admin'] };
      const first = await addUser(world, cleo);
      const second = await addUser(world, cleo);
      await tab.signIn(first.token, 'tokens');
      await tab.button('New token…').click();
      await tab.page.getByLabel('User', { exact: true }).fill('robot');
      await tab.page.getByLabel('viewer', { exact: true }).check();
      await reasonField().fill('For the robot');
      await callApi('DELETE', `/tokens/${first.id}`);
      await tab.page.keyboard.press('Enter');
      await tab.waitForText('cleo has 1 unsaved draft in this tab');
      assert.equal(await asksBeforeUnload(), true);

      await enter((await addUser(world, { sub: 'dan', roles: ['viewer'] })).token);
      await tab.button('Keep it, and sign out').click();
      await enter(second.token);
      await tab.button('1 draft').click();
      await tab.page.getByRole('link', { name: 'New token' }).click();
      await tab.button('New token…').click();
      assert.equal(await tab.page.getByLabel('User', { exact: true }).inputValue(), 'robot');
      assert.equal(await reasonField().inputValue(), 'For the robot');
      await tab.page.keyboard.press('Escape');
      await tab.button(/^Account/u).click();
      await tab.button('Sign out').click();
      await tab.button('Discard and sign out').click();
      await tab.page.getByLabel('API token').waitFor();
      assert.equal(await asksBeforeUnload(), false);
    });

    test("a new user starts on the overview instead of the previous user's page", async () => {
      await signInAsAdmin('tokens');
      await tab.button(/^Account/u).click();
      await tab.button('Sign out').click();
      await enter((await addUser(world, { sub: 'eve', roles: ['viewer'] })).token);
      await tab.page.getByRole('heading', { name: 'Overview' }).waitFor();
    });

    test('the overview lists a token that was issued for a week', async () => {
      await addUser(world, { sub: 'weekly', roles: ['viewer'], expires_in_s: 7 * 86_400 });
      await signInAsAdmin('overview');
      await tab.waitForText('The token for weekly');
    });

    test('a withdrawn proposal is proposed again, with new secrets and the changes of others', async () => {
      const outline = { port: 90, zone: (await fetchTill()).value.zone, pin: { '!secret': 'one' } };
      const { id } = await callApi('PUT', `/pillars/${pid}/outline?propose=true`, { outline }, IF_MATCH_ANY);
      await write.update(pid, fromPlain({ port: 80, zone: 'c' }));
      await signInAsAdmin(`proposals/${id}`);
      await tab.button('Withdraw').click();
      await reasonField().fill('Later');
      await tab.page.route('**/close*', (route) => route.abort());
      await tab.button('Withdraw').click();
      await tab.waitForText('does not answer');
      await tab.page.unrouteAll({ behavior: 'wait' });
      assert.equal(await reasonField().inputValue(), 'Later');
      await tab.button('Withdraw').click();
      await tab.waitForText('You withdrew it.');
      await tab.page.locator('.diff ins', { hasText: '90' }).first().waitFor();
      await tab.button('Propose again').click();
      await tab.waitForText('Type the secret for pin');
      await field().fill((await readEditorText(tab.page)).replace(/!secret.*/u, '!secret two'));

      await tab.button('Keep both').click();
      await tab.waitForText('till was saved');
      const { port, zone } = (await callApi('GET', `/pillars/${pid}`)).outline as Row;
      assert.deepEqual([port, zone], [90, 'c']);
      assert.equal((await callApi('POST', `/pillars/${pid}/reveal?field=pin`)).value, 'two');
      await tab.button('Erase the values…').click();
      await tab.button('Erase').click();
      await tab.button('Propose again').waitFor({ state: 'detached' });
    });

    test('a missing Approve button says why, and deleting a token says what ends with it', async () => {
      const protection = { collection: 'kiosks', approvers: ['fay'] };
      const older = await addUser(world, { sub: 'fay', roles: ['viewer'] });
      await callApi('PUT', '/protections/kiosks', protection, { 'if-none-match': '*' });
      const { token } = await addUser(world, { sub: 'fay', roles: ['editor'] });
      await callApi('DELETE', `/tokens/${older.id}`);
      const { id } = await callApi('POST', '/pillars?propose=true', { ...KIOSKS, name: 'logo', value: 1 });
      await tab.signIn(token, `proposals/${id}`);
      await tab.waitForText(/You can’t approve it.*newer than the protection/u);

      await tab.goTo('collections/kiosks');
      await tab.button('New pillar').click();
      await tab.page.getByLabel('Name', { exact: true }).fill('font');
      await field().fill('serif');
      await reasonField().fill('Nicer');
      await tab.button(/^Propose.*…$/u).click();
      await tab.button('Propose').click();
      await tab.waitForText('1 change proposed');
      await signInAsAdmin('tokens');
      await tab.row('fay').click();
      await tab.button('Delete…').click();
      await tab.waitForText('This closes 1 open proposal');
      await tab.button('Cancel').click();
    });
  });
}
