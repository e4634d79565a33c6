import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { createApiClient } from '@colonnade/embedded';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import {
  browserSkipReason,
  type ConsoleTab,
  findAccessibilityProblems,
  launchBrowser,
  openTab,
  waitUntilLoaded,
} from './browser.ts';
import { addUser, MASTER } from './estate.ts';
import { callAsAdmin, fillCollectionTree, HOSTILE_NAME, PASSWORD } from './fleet-estate.ts';
import { createKeyboard } from './keyboard.ts';

// Each test continues from the state that the previous one left.
describe('collections, memberships and tokens in the console', { skip: browserSkipReason }, () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let tab: ConsoleTab;
  const refusedUrls: string[] = [];

  before(async () => {
    world = resources.use(await startTestStack());
    await fillCollectionTree(world);
    tab = await openTab(resources.use(await launchBrowser()), world.stack.api.url);
    tab.page.on('response', (response) => response.status() === 403 && refusedUrls.push(response.url()));
    await tab.signIn(world.stack.secrets.adminToken, 'collections');
    await waitUntilLoaded(tab.page);
  });
  afterEach(() => assert.deepEqual([...tab.problems.splice(0), ...refusedUrls.splice(0)], []));
  after(() => resources.disposeAsync());

  const get = (url: string) => callAsAdmin(world, 'GET', url);
  const fetchStatus = async (url: string) => (await world.api.send('GET', url)).status;
  const minion = (id: string) => `/masters/${MASTER}/minions/${encodeURIComponent(id)}`;
  const fetchCollections = async (id: string) => (await get(minion(id))).collections;
  const { activate, enter, field, focused, press, tabTo, type } = createKeyboard(() => tab);
  const readEffects = (title: RegExp) =>
    tab.page.getByRole('list', { name: title }).locator('li').allTextContents();
  const assertAccessible = async () => assert.deepEqual(await findAccessibilityProblems(tab.page), []);

  async function undo(): Promise<void> {
    await tab.button('Undo').click();
    await tab.waitForText('Undone');
  }

  test('the keyboard alone can create a collection and add a minion, with a preview of what the minion gets', async () => {
    await tab.goTo('collections/web');
    await activate('New collection');
    await type('db');
    await tab.waitForText('The collection db already exists');
    await field('ID').fill('base');
    await tab.waitForText('base is the scope of every minion');
    await press('Control+a');
    await type('blog');
    await enter('Display name (optional)', 'Blogs');
    await assertAccessible();
    await press('Enter');
    await tab.waitForText('No pillars here');
    await focused(tab.button('New collection')).waitFor();
    const { name, parent_id } = await get('/collections/blog');
    assert.deepEqual([name, parent_id], ['Blogs', 'web']);

    await activate('Add a minion');
    await type('DB-1');
    await press('Enter');
    await tab.waitForText('Gains 2 pillars');
    assert.deepEqual(await readEffects(/^Gains/u), ['app_port443', 'timezoneEurope/Berlin']);
    assert.deepEqual(await readEffects(/^Gets a different/u), ['motddb→web', 'password••••••••→••••••••']);
    assert.ok(!(await tab.page.content()).includes(PASSWORD));
    assert.deepEqual(await fetchCollections('db-1'), ['db']);
    await assertAccessible();
    await enter('Reason (optional)', 'Größer');
    await press('Enter');
    await tab.row('db-1').waitFor();
    await focused(tab.button('Add a minion')).waitFor();
    assert.deepEqual(await fetchCollections('db-1'), ['db', 'blog']);
    assert.match(JSON.stringify(await get(`${minion('db-1')}/history`)), /"reason":"Größer"/u);
  });

  test('a collection says what keeps it from being deleted; a member is removed, and Undo brings it back', async () => {
    await tab.goTo('collections/web');
    await activate('Delete…');
    await tab.waitForText('It still has collections below it: blog, web-shop');
    await tab.waitForText(/It still has pillars: .*app_port/u);
    assert.equal(await tab.button('Delete').count(), 0);
    await press('Escape');
    await focused(tab.button('Delete…')).waitFor();
    await tab.goTo('collections/blog');
    await activate('Delete…');
    await tab.waitForText('It still has members: db-1');
    await press('Escape');
    await activate('Remove a minion');
    await press('Enter');
    await tab.waitForText('Loses 2 pillars');
    await activate('Remove');
    await tab.waitForText('db-1 was removed from blog');
    assert.deepEqual(await fetchCollections('db-1'), ['db']);
    await undo();
    assert.deepEqual(await fetchCollections('db-1'), ['db', 'blog']);
  });

  test("reordering a minion's collections keeps a concurrent change", async () => {
    await tab.goTo(`minions/${MASTER}/db-1`);
    await activate('Collections…');
    await activate('Move db down');
    await focused(tab.button('Move db down')).waitFor();
    await tab.waitForText('Gets a different value for 1 pillar');
    assert.deepEqual(await readEffects(/^Gets a different/u), ['motdweb→db']);
    await assertAccessible();
    await createEstateWriter(world.api).minion(MASTER, 'db-1', ['db', 'blog', 'europe']);
    await activate('Save');
    await tab.waitForText('someone else changed the minion db-1 in the meantime');
    assert.deepEqual(await fetchCollections('db-1'), ['db', 'blog', 'europe']);
    await tab.button('Remove europe').waitFor();
    await activate('Remove blog');
    await tab.waitForText('Loses 1 pillar');
    await activate('Save');
    await tab.waitForText('The collections of db-1 were saved');
    assert.deepEqual(await fetchCollections('db-1'), ['db', 'europe']);
  });

  test("a move keeps another user's new name, Undo reverses it, and an empty collection is deleted", async () => {
    await tab.goTo('collections/blog');
    await activate('Rename or move…');
    const parentOptions = await field('Below').locator('option').allTextContents();
    assert.deepEqual(parentOptions, ['base (the top)', 'db', 'debian', 'europe', 'web', 'web-shop']);
    await field('Below').selectOption('db');
    await tab.waitForText('no longer get the pillars of europe, web');
    await callAsAdmin(world, 'PATCH', '/collections/blog', { name: 'Theirs' }, { 'if-match': '*' });
    await activate('Save');
    await tab.waitForText('someone else changed the collection blog in the meantime');
    await tab.page.locator('.facts', { hasText: 'Theirs' }).waitFor();
    await activate('Save');
    await tab.waitForText('The collection blog was moved');
    const { name, parent_id } = await get('/collections/blog');
    assert.deepEqual([name, parent_id], ['Theirs', 'db']);
    await undo();
    assert.equal((await get('/collections/blog')).parent_id, 'web');
    await tab.page.locator('h2', { hasText: 'web / blog' }).waitFor();
    await activate('Delete…');
    await activate('Delete');
    await focused(tab.page.getByRole('listbox', { name: 'Collections' })).waitFor();
    assert.equal(await fetchStatus('/collections/blog'), 404);
    assert.match(tab.page.url(), /collections\/web$/u);
  });

  test('a rule shows who would join and leave before it is saved', async () => {
    const fetchMembers = async () =>
      ((await get('/minions?collection=debian')).items as { id: string }[]).map(({ id }) => id);
    await tab.goTo('collections/debian');
    await activate('Membership rule…');
    await tab.waitForText('Enter a pattern for minion_id');
    await enter('Pattern', '10.1.0.0/22');
    await tab.waitForText('Warning: in the rule of debian, the pattern for minion_id looks like a subnet');
    await field('Field').selectOption('os.name');
    await field('Pattern').fill('Deb*');
    await tab.waitForText(`Saving adds 2 minions: ${MASTER}/db-2, ${MASTER}/web-1`);
    assert.deepEqual(await fetchMembers(), []);
    await activate('Save');
    await tab.waitForText('Members by rule: os.name matches Deb*');
    assert.deepEqual(await fetchMembers(), ['db-2', 'web-1']);

    await activate('Membership rule…');
    await field('Pattern').fill('Alma*');
    await tab.waitForText(`Saving adds 1 minion: ${MASTER}/db-1`);
    await field('Pattern').fill('Deb*');
    await activate('Add a group');
    await focused(field('Which conditions must hold')).waitFor();
    await enter('Pattern', 'web-*');
    await tab.waitForText(`Saving removes 1 minion: ${MASTER}/db-2`);
    await assertAccessible();
    await activate('Remove all conditions');
    await tab.waitForText('Saving removes 2 minions');
    await activate('Remove the rule');
    await tab.waitForText('The rule for debian was removed');
    assert.deepEqual(await fetchMembers(), []);
    await undo();
    assert.deepEqual(await fetchMembers(), ['db-2', 'web-1']);
  });

  test('a minion that matches a rule loses nothing when its explicit membership is removed', async () => {
    await createEstateWriter(world.api).minion(MASTER, 'db-2', ['db', 'debian']);
    await tab.goTo('collections/debian');
    await activate('Remove a minion');
    await type('web-1');
    await press('Enter');
    await tab.waitForText('is a member by rule');
    await press('Control+a');
    await type('db-2');
    await press('Enter');
    await tab.waitForText('By rule, it is in debian');
    await tab.waitForText("None of this minion's pillars would change");
    await press('Escape');
  });

  test('pending minions are accepted with a preview or refused, and another is registered', async () => {
    await tab.goTo('minions?show=pending');
    await tab.button('Pending 3').waitFor();
    await tab.row('new-1').click();
    await tab.waitForText('By rule, it is in debian');
    await type('db');
    await press('Enter');
    await tab.waitForText('Gains 5 pillars');
    assert.ok((await readEffects(/^Gains/u)).includes('apt_mirrordeb.example'));
    assert.equal(await fetchStatus(minion('new-1')), 404);
    await assertAccessible();
    await activate('Accept');
    await tab.button('Pending 2').waitFor();
    const { collections, rule_collections } = await get(minion('new-1'));
    assert.deepEqual([collections, rule_collections], [['db'], ['debian']]);

    await focused(tab.page.getByRole('listbox')).waitFor();
    await press('Home');
    await press('Enter');
    await activate('Refuse…');
    await activate('Refuse');
    await tab.waitForText(`${HOSTILE_NAME.shown} was refused`);
    assert.equal(await fetchStatus(`${minion(HOSTILE_NAME.name)}/inventory`), 404);

    await callAsAdmin(world, 'POST', '/inventories', { master: MASTER, minion_id: 'raced' });
    await tab.goTo('minions?show=pending');
    await tab.row('raced').click();
    await activate('Refuse…');
    await createEstateWriter(world.api).minion(MASTER, 'raced', []);
    await activate('Refuse');
    await tab.waitForText('someone else has already accepted raced');
    assert.equal(await fetchStatus(`${minion('raced')}/inventory`), 200);

    await tab.goTo('minions?show=pending');
    await activate('Register a minion…');
    await type('db-1');
    await tab.waitForText('is already registered');
    await field('Minion ID').fill('db-3');
    await activate('Register');
    await tab.waitForText(`db-3 was registered on ${MASTER}`);
    assert.deepEqual(
      [await fetchCollections('db-3'), await fetchCollections('db-1')],
      [[], ['db', 'europe']],
    );
  });

  test('a reference that would break is named, and a long list is collapsed', async () => {
    const write = createEstateWriter(world.api);
    const target = { tgt_type: 'collection', collection_id: 'proxies' };
    await write.collection('proxies');
    for (let i = 1; i <= 9; i++) await write.pillar(target, `site_${i}`, 'on');
    await callAsAdmin(world, 'POST', '/pillars', {
      ...target,
      name: 'upstream',
      outline: { '!ref': 'app_port' },
    });
    await tab.goTo('collections/proxies');
    await activate('Add a minion');
    await type('db-3');
    await press('Enter');
    await tab.waitForText('The minion would get no pillar. Broken references: upstream');
    await activate('Show 2 more');
    await tab.button('Show fewer').waitFor();
    assert.equal((await readEffects(/^Gains/u)).length, 10);
    await press('Escape');
  });

  test('a rule and a move name the minions that would get no pillar', async () => {
    await tab.goTo('collections/proxies');
    await activate('Membership rule…');
    await enter('Pattern', '*-1');
    await tab.waitForText(
      `2 minions would get no pillar: ${MASTER}/db-1, ${MASTER}/new-1. Broken references: upstream`,
    );
    await press('Escape');
    const target = { tgt_type: 'collection', collection_id: 'web-shop' };
    const { pid } = await callAsAdmin(world, 'POST', '/pillars', {
      ...target,
      name: 'uses',
      outline: { '!ref': 'app_port' },
    });
    await tab.goTo('collections/web-shop');
    await activate('Rename or move…');
    await field('Below').selectOption('db');
    await tab.waitForText(`1 minion would get no pillar: ${MASTER}/web-1. Broken references: uses`);
    await field('Display name').fill('Sh\u200bop');
    await tab.waitForText('This name has an invisible character');
    await press('Escape');

    await tab.goTo('collections/web');
    await activate('Rename or move…');
    await field('Below').selectOption('db');
    await tab.waitForText('No references would break');
    await press('Escape');
    await callAsAdmin(world, 'DELETE', `/pillars/${pid}`, undefined, { 'if-match': '*' });
    await tab.goTo(`minions/${MASTER}/web-1`);
    await tab.row(/^uses.*not set.*web-shop had/u).waitFor();
    const { keys } = await get(`/explain?master=${MASTER}&minion_id=web-1`);
    await tab.button(`All ${(keys as unknown[]).length}`).waitFor();
    await tab.goTo('activity?show=change');
    await tab.waitForText(`sent an inventory (minion: ${MASTER}/raced)`);
  });

  test('a secret that changes at the end of a chain of hidden references is listed', async () => {
    await createEstateWriter(world.api).collection('vault');
    const root = { tgt_type: 'root' };
    const vault = { tgt_type: 'collection', collection_id: 'vault' };
    const pillars = [
      { ...root, name: 'inner', hidden: true, outline: { a: { '!secret': 'one' } } },
      { ...vault, name: 'inner', hidden: true, outline: { a: { '!secret': 'two' } } },
      { ...root, name: 'middle', hidden: true, outline: { b: { '!secret-ref': 'inner:a' } } },
      { ...root, name: 'outer', outline: { '!secret-ref': 'middle:b' } },
      { ...root, name: 'steady', outline: { c: { '!secret': 'three' } } },
      { ...vault, name: 'unseen', hidden: true, outline: 1 },
    ];
    for (const pillar of pillars) await callAsAdmin(world, 'POST', '/pillars', pillar);
    await tab.goTo('collections/vault');
    await activate('Add a minion');
    await type('db-2');
    await press('Enter');
    await tab.waitForText('Gets a different value for 1 pillar');
    assert.match((await readEffects(/^Gets a different/u)).join(), /^outer/u);
    assert.deepEqual(await readEffects(/^Gains/u), []);
    await press('Escape');
  });

  test('IDs, names and owners show HTML as text and escape bidirectional overrides', async () => {
    await tab.goTo(`collections/${encodeURIComponent(HOSTILE_NAME.name)}`);
    await tab.waitForText(`owned by ${HOSTILE_NAME.shown}`);
    await activate('Delete…');
    await tab.waitForText('This cannot be undone');
    assert.doesNotMatch((await tab.page.textContent('main')) ?? '', /\u202e/u);
    assert.equal(await tab.page.locator('img').count(), 0);
    await press('Escape');
  });

  test('a token is created, shown once, copied and deleted, and never reaches storage or a URL', async () => {
    const { page } = tab;
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.keyboard.type('gt');
    await tab.row('in use here').click();
    await tab.waitForText('an admin token cannot delete itself');
    assert.equal(await tab.button('Delete…').count(), 0);
    await press('Escape');
    await activate('New token…');
    await type('deploy');
    await tabTo(field('viewer'));
    await press('Space');
    await activate('Add a role for part of the estate');
    await focused(field('Role')).waitFor();
    await enter('Only these collections', 'web, later');
    await tab.waitForText('No such collection yet: later');
    await enter('Only names that begin with', 'app_');
    await assertAccessible();
    await press('Enter');
    await focused(tab.button('Copy the token')).waitFor();
    await press('Enter');
    await tab.waitForText('Copied');
    const token = await page.evaluate<string>('navigator.clipboard.readText()');
    const api = createApiClient(world.stack.api.url, token);
    assert.equal((await api.send('GET', '/whoami')).status, 200);
    const tokens = (await get('/tokens')).items as Record<string, string>[];
    const {
      roles,
      scoped_roles,
      created_at = '',
      expires_at = '',
    } = tokens.find(({ sub }) => sub === 'deploy') ?? {};
    assert.deepEqual(
      [roles, scoped_roles, (Date.parse(expires_at) - Date.parse(created_at)) / 86_400_000],
      [['viewer'], [{ role: 'editor', collections: ['web', 'later'], name_prefixes: ['app_'] }], 30],
    );
    await activate('Close');
    await tab.row('deploy').waitFor();
    const stored = await page.evaluate('JSON.stringify([localStorage, sessionStorage])');
    assert.ok(![await page.content(), stored, ...tab.addresses].join().includes(token));
    await assertAccessible();
    await tab.row('deploy').click();
    await activate('Delete…');
    await activate('Delete');
    await tab.waitForText('The token for deploy was deleted');
    assert.equal((await api.send('GET', '/whoami')).status, 401);
  });

  /** Signs in with other roles, and opens a screen. */
  async function signInAs(sub: string, roles: object, screen: string): Promise<void> {
    await tab.signIn((await addUser(world, { sub, ...roles })).token, screen);
  }
  async function listButtons(screen: string, text: string): Promise<string[]> {
    await tab.goTo(screen);
    await tab.waitForText(text);
    await waitUntilLoaded(tab.page);
    return await tab.page.locator('main button:not(.chip)').allTextContents();
  }
  const buildScopedRoles = (...scopes: object[]) => ({
    scoped_roles: scopes.map((scope) => ({ role: 'editor', ...scope })),
  });

  test('an editor of one collection starts there, is told what the role lacks, and never has a request refused', async () => {
    await signInAs('web-team', buildScopedRoles({ collections: ['web'] }), 'collections');
    await tab.row('app_port').waitFor();
    assert.deepEqual(await tab.page.locator('.branch > span').allTextContents(), ['web', 'web-shop']);
    assert.equal(await tab.page.getByRole('link', { name: 'Tokens' }).count(), 0);
    assert.deepEqual(await listButtons('collections/web-shop', 'Your role does not cover minions'), [
      'New…',
      'Rename or move…',
      'New lookup secret',
      'New pillar',
    ]);
    await tab.waitForText('An editor for the whole estate can delete it');
    await activate('New collection');
    assert.deepEqual(await field('Below').locator('option').allTextContents(), ['web', 'web-shop']);
    await type('cart');
    await press('Enter');
    await tab.page.locator('h2', { hasText: 'web-shop / cart' }).waitFor();
    await tab.goTo('overview');
    await tab.waitForText('deleted uses in web-shop');
    await tab.goTo('collections/web');
    await activate('Rename or move…');
    await field('Display name').fill('Web');
    await press('Enter');
    await tab.waitForText('The collection web was renamed');
    assert.equal((await get('/collections/web')).name, 'Web');
    for (const [screen, subject] of Object.entries({
      'collections/db': 'db',
      tokens: 'tokens',
      minions: 'minions',
    })) {
      await tab.goTo(screen);
      await tab.waitForText(`Your role does not cover ${subject}`);
    }
  });

  test('other narrow roles get only the buttons that they may use', async () => {
    await signInAs('reader', { roles: ['viewer'] }, 'minions');
    await tab.row('db-1').waitFor();
    assert.deepEqual(await listButtons('collections/web-shop', 'web-1'), []);
    assert.deepEqual(await listButtons('minions?show=pending', 'new-2'), []);
    await tab.row('new-2').click();
    assert.deepEqual(await tab.page.locator('dialog button').allTextContents(), ['Close']);
    await tab.goTo('');
    await tab.waitForText("Your role does not cover other users' tokens");

    await signInAs('apps', buildScopedRoles({ name_prefixes: ['app_'] }), 'collections');
    await tab.waitForText('Your role does not cover all pillars here');
    assert.deepEqual(await listButtons('collections/web', 'app_port'), ['New pillar']);

    await signInAs('hosts', buildScopedRoles({ tgt_types: ['minion'] }), 'collections');
    await tab.waitForText('Your role does not cover collections');
    assert.deepEqual(await listButtons('minions', 'db-1'), ['Register a minion…']);

    await signInAs(
      'placer',
      buildScopedRoles({ tgt_types: ['minion'] }, { collections: ['db'] }),
      'collections',
    );
    await activate('Add a minion');
    await type('web-1');
    await press('Enter');
    await tab.waitForText('Your role does not let you see what this minion gains');
    await activate('Add');
    await tab.waitForText('web-1 was added to db');
    assert.deepEqual(await fetchCollections('web-1'), ['web-shop', 'db']);
    await tab.button('Delete…').click();
    await tab.waitForText('It still has members');
    await press('Escape');
  });

  test('a protection holds a change to a collection as a proposal', async () => {
    await addUser(world, { sub: 'lead', roles: ['viewer'] });
    await signInAs('author', { roles: ['editor'] }, 'collections/web-shop');
    await callAsAdmin(
      world,
      'PUT',
      '/protections/web',
      { collection: 'web', approvers: ['lead'] },
      { 'if-none-match': '*' },
    );
    await activate('Rename or move…');
    await field('Below').selectOption('db');
    await tab.button('Propose…').waitFor();
    await enter('Reason', 'Shops are databases');
    await activate('Propose…');
    await tab.waitForText('Your change to the collection web-shop is not saved yet');
    await activate('Propose');
    await tab.waitForText('1 change proposed, not saved');
    assert.equal(await tab.page.getByRole('dialog').count(), 0);
    assert.equal((await get('/collections/web-shop')).parent_id, 'web');
    assert.match(JSON.stringify(await get('/proposals')), /Shops are databases/u);
  });

  test("a service is shown as a service among a collection's members, in a plan and on its own pillar", async () => {
    const post = (url: string, body: object) => callAsAdmin(world, 'POST', url, body);
    await post('/collections', { id: 'mailers', name: 'mailers' });
    await post('/services', { id: 'mail', types: [] });
    await world.api.call('PUT', '/services/mail', { collections: ['mailers'] }, { 'if-match': '*' });
    await tab.goTo('collections/mailers');
    await tab.waitForText('Also read by the service mail');
    await activate('Delete…');
    await tab.waitForText('It still has services: mail');
    await press('Escape');

    const pillar = { name: 'relay', value: 'smtp' };
    const proposal = await world.api.call(
      'POST',
      '/pillars?propose=true',
      { ...pillar, tgt_type: 'collection', collection_id: 'mailers' },
      { 'colonnade-reason': 'Testing' },
    );
    await tab.goTo(`proposals/${(proposal.value as { id: string }).id}`);
    await tab.waitForText('1 minion: service mail');
    const { pid } = await post('/pillars', {
      ...pillar,
      tgt_type: 'minion',
      master: '_services',
      minion_id: 'mail',
    });
    await tab.goTo(`pillars/${pid}`);
    await tab.page.getByRole('link', { name: 'service mail' }).first().click();
    await tab.page.waitForURL(/system\/events\/mail/u);
  });
});
