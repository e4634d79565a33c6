import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, stringifyOrdered, toPlain, type ValueObject } from '@colonnade/value';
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
import { testDraftsAndConsequences } from './drafts-suite.ts';
import { getEditorField, readEditorText } from './editor.ts';
import { addUser, MASTER, SHOP_SCREEN } from './estate.ts';

const ROOT = { tgt_type: 'root' };
const SHOPS = { tgt_type: 'collection', collection_id: 'shops' };
const SITES = Object.fromEntries(
  Array.from({ length: 67 }, (_, i) => [`site${i}`, { listen: 443, root: `/srv/www/site${i}` }]),
);

describe("the console's editor", { skip: browserSkipReason, timeout: 600_000 }, () => {
  const resources = new AsyncDisposableStack();
  const pids = new Map<string, string>();
  let world: TestStack;
  let write: ReturnType<typeof createEstateWriter>;
  let tab: ConsoleTab;

  before(async () => {
    world = resources.use(await startTestStack());
    write = createEstateWriter(world.api);
    await world.addMaster(MASTER);
    await write.collection('shops');
    for (const id of ['shop-1.example', 'shop-2.example']) await write.minion(MASTER, id, ['shops']);
    const values = { motd: 'zero\u200bwidth', db: { host: 'db-1', port: 5432 }, sites: SITES, ntp: 'old' };
    for (const [name, value] of Object.entries(values))
      pids.set(name, (await write.pillar(SHOPS, name, fromPlain(value))).pid);
    pids.set('key', (await write.pillar(ROOT, 'key', 'old', true)).pid);
    tab = await openTab(resources.use(await launchBrowser()), world.stack.api.url);
    await tab.signIn(world.stack.secrets.adminToken, SHOP_SCREEN);
    await waitUntilLoaded(tab.page);
  });
  afterEach(() => assert.deepEqual(tab.problems.splice(0), []));
  after(() => resources.disposeAsync());

  const callApi = async (method: string, url: string) =>
    (await world.api.call(method, url)).value as ValueObject;
  const fetchKey = async (name: string, minion = 'shop-1.example') =>
    ((await callApi('GET', `/explain?master=${MASTER}&minion_id=${minion}`)).keys as ValueObject[]).find(
      (key) => key.name === name,
    );
  /** Returns the value that a minion receives, as JSON. */
  const fetchValue = async (name: string, minion?: string) =>
    stringifyOrdered((await fetchKey(name, minion))?.value ?? null);
  const fetchPid = async (name: string) => ((await fetchKey(name))?.winner as ValueObject | undefined)?.pid;
  const reveal = async (name: string) => {
    const pid = await fetchPid(name);
    return toPlain((await callApi('POST', `/pillars/${pid}/reveal`)).value ?? null);
  };
  const field = () => getEditorField(tab.page);
  const press = (key: string) => tab.page.keyboard.press(key);
  const type = (text: string) => tab.page.keyboard.type(text);
  const waitUntilClosed = () => tab.page.locator('.editor').waitFor({ state: 'detached' });
  const open = async (name: string, button = 'Change') => {
    await tab.goTo(`${SHOP_SCREEN}?key=${name}`);
    await tab.button(button).click();
    await field().waitFor();
  };
  const leaveDraft = async (name: string, text: string) => {
    await open(name);
    await field().fill(text);
    await press('Escape');
    await waitUntilClosed();
  };
  const resume = async (draft: string) => {
    await tab.button(/^\d drafts?$/u).click();
    await tab.button(draft).click();
    await field().waitFor();
  };
  const save = async () => {
    await tab.button(/^Save for/u).click();
    await waitUntilClosed();
  };
  const startNewPillar = async (name: string) => {
    await tab.goTo(SHOP_SCREEN);
    await waitUntilLoaded(tab.page);
    await tab.button('New pillar').click();
    await tab.page.getByLabel('Name', { exact: true }).fill(name);
  };

  test('the editor is loaded when it is opened, and shows invisible characters', async () => {
    const isEditor = (address: string) => /\/forms-\w+\.js$/u.test(address);
    assert.ok(!tab.addresses.some(isEditor));
    await open('motd');
    assert.equal(await readEditorText(tab.page), 'zero\\u200bwidth');
    assert.ok(tab.addresses.some(isEditor));
    await press('Escape');
    await tab.page.locator('button:focus', { hasText: 'Change' }).waitFor();
    assert.equal(await tab.button('1 draft').count(), 0);
  });

  test('the keyboard alone can add a secret field and an autocompleted reference to a new mapping', async () => {
    await startNewPillar('app');
    await tab.page.getByLabel('Scope').selectOption({ label: 'shops' });
    await field().focus();
    await type('password: !se');
    await tab.page.getByRole('option', { name: /^!secret-ref/u }).waitFor();
    // Escape closes only the list, even while the list is catching up with the last keystroke.
    await type('c');
    await press('Escape');
    await type('ret hunter2\nhost: !ref d');
    await tab.page.getByRole('option', { name: 'db:port' }).waitFor();
    await type('b:h');
    await tab.page.getByRole('option', { name: 'db:port' }).waitFor({ state: 'detached' });
    await tab.page.getByRole('option', { name: 'db:host', selected: true }).waitFor();
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    await press('Enter');
    assert.equal(await readEditorText(tab.page), 'password: !secret hunter2\nhost: !ref db:host');
    assert.deepEqual(await tab.page.locator('.marker').allTextContents(), ['!secret', '!ref']);
    await press('Tab');
    await press('Tab');
    await press('Tab');
    await type('For the shop');
    await tab.button('Save for 2 minions').waitFor();
    await press('Control+Enter');
    await tab.waitForText('app was created for shops');
    assert.equal(((await reveal('app')) as { password: string }).password, 'hunter2');
    const pid = await fetchPid('app');
    assert.match(stringifyOrdered(await callApi('GET', `/pillars/${pid}/versions`)), /For the shop/u);
  });

  test('overriding one field for one minion previews the result, and Undo reverts all of it', async () => {
    await write.pillar(ROOT, 'db', fromPlain({ legacy: true }));
    await open('db', 'Set here for shop-1.example');
    await field().fill((await readEditorText(tab.page)).replace('5432', '6432'));
    await tab.page.locator('.result[aria-busy=false]', { hasText: /legacy.*6432/su }).waitFor();
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    await save();
    await write.update(pids.get('db') ?? '', fromPlain({ host: 'db-2', port: 5432 }));
    assert.equal(await fetchValue('db'), '{"legacy":true,"host":"db-2","port":6432}');
    assert.equal(await fetchValue('db', 'shop-2.example'), '{"host":"db-2","port":5432}');
    await tab.button('Undo').click();
    await tab.waitForText('Undone');
    assert.equal(await fetchValue('db'), '{"host":"db-2","port":5432}');
    assert.equal(await fetchKey('colonnade_merge'), undefined);
  });

  test('an override inherits a secret field, and cannot copy it', async () => {
    await open('app', 'Set here for shop-1.example');
    await field().fill(`${await readEditorText(tab.page)}pool: 5`);
    const onlyChanges = tab.page.getByLabel('Set only the fields');
    await onlyChanges.uncheck();
    await tab.waitForText('Type the secret for password');
    await onlyChanges.check();
    await tab.page.locator('.result[aria-busy=false]', { hasText: 'pool' }).waitFor();
    await save();
    const fields = (await fetchKey('app'))?.fields as ValueObject[];
    assert.deepEqual(
      fields.map(({ path, is_secret }) => `${path} ${is_secret}`),
      ['password true', 'host false', 'pool false'],
    );
  });

  test('a secret and a generated pillar can be created, and an existing name keeps its value', async () => {
    await startNewPillar('pin');
    await tab.page.getByLabel('Secret', { exact: true }).check();
    await field().fill('0012\n');
    await save();
    assert.equal(await reveal('pin'), '0012');
    await startNewPillar('pin');
    await tab.page.getByLabel('Generated').check();
    await tab.page.getByLabel('Length, 16').fill('20');
    assert.match((await tab.page.getByLabel('Rotate every').getAttribute('title')) ?? '', /s, m, h or d/u);
    await tab.button('Save for 1 minion').click();
    await tab.waitForText('shop-1.example already has a pillar named pin');
    await tab.page.getByLabel('Name', { exact: true }).fill('made');
    await save();
    assert.equal(await reveal('pin'), '0012');
    assert.match(String(await reveal('made')), /^\w{20}$/u);
  });

  const waitForResult = (text: string | RegExp) =>
    tab.page.locator('.result[aria-busy=false]', { hasText: text }).waitFor();
  const canSave = () => tab.button(/^Save for/u).isEnabled();
  const postOutline = async (target: object, name: string, outline: object, hidden = false) => {
    const body = fromPlain({ ...target, name, outline, hidden });
    assert.equal((await world.api.call('POST', '/pillars', body)).status, 201);
  };

  test('an override does not expose an overridden secret without asking', async () => {
    await postOutline(ROOT, 'mail', { password: { '!secret': 'for others' } });
    await write.pillar(SHOPS, 'mail', fromPlain({ host: 'mail-1', port: 25 }));
    await open('mail', 'Set here for shop-1.example');
    await tab.waitForText('minions may also get the overridden secrets of base');
    await field().fill('host: mail-1\nport: 587');
    await save();
    assert.equal(await fetchValue('mail'), '{"host":"mail-1","port":587}');
  });

  test('saving a key that an override hides gets a warning', async () => {
    await write.pillar(SHOPS, 'proxy', fromPlain({ port: 3128 }));
    const minionTarget = { tgt_type: 'minion', master: MASTER, minion_id: 'shop-2.example' };
    await write.pillar(minionTarget, 'proxy', fromPlain({ port: 8080 }));
    await open('proxy');
    await field().fill('port: 3128\ntls: true');
    await save();
    await tab.waitForText(
      'Warning: proxy is not deep-merged, so the mapping in minion shop-2.example hides proxy:tls',
    );
  });

  test('a hidden lower layer does not hide an override without asking', async () => {
    await postOutline(ROOT, 'relay', { host: 'relay-0' }, true);
    await write.pillar(SHOPS, 'relay', fromPlain({ host: 'relay-1', port: 25 }));
    await open('relay', 'Set here for shop-1.example');
    await tab.waitForText('minions get relay only through references, because it is hidden in base');
    await field().fill('host: relay-1\nport: 587');
    await save();
    assert.ok(!(await fetchKey('relay'))?.hidden);
    assert.equal(await fetchValue('relay'), '{"host":"relay-1","port":587}');
  });

  test('the override of a hidden pillar is hidden, and its new secret leaves the page only when it is saved', async () => {
    await postOutline(SHOPS, 'shared', { password: { '!secret': 'old' } }, true);
    await open('shared', 'Set here for shop-1.example');
    await tab.page.getByLabel('Set only the fields').uncheck();
    const preview = tab.page.waitForRequest('**/explain/preview');
    await field().fill('password: !secret hunter-new');
    assert.doesNotMatch((await preview).postData() ?? '', /hunter/u);
    await waitForResult(/password: .* → !secret/u);
    await tab.page.getByLabel('Hidden').uncheck();
    await waitForResult('It is no longer hidden');
    await tab.page.getByLabel('Hidden').check();
    await save();
    assert.equal((await fetchKey('shared'))?.hidden, true);

    await postOutline(SHOPS, 'shared-pin', { '!secret': 'old' }, true);
    await open('shared-pin', 'Set here for shop-1.example');
    await tab.page.getByLabel('Secret', { exact: true }).check();
    await field().fill('new');
    await save();
    assert.equal((await fetchKey('shared-pin'))?.hidden, true);
    assert.equal(await reveal('shared-pin'), 'new');
  });

  test('a secret mapping or list cannot be hidden, and the form says so before the save', async () => {
    await startNewPillar('vault');
    await tab.page.getByLabel('Secret', { exact: true }).check();
    await tab.page.getByLabel('JSON', { exact: true }).check();
    await tab.page.getByLabel('Hidden').check();
    for (const json of ['[1]', 'null', '{"a": "b"}']) {
      await field().fill(json);
      await tab.waitForText('A hidden secret must be a single string, number or boolean');
      assert.equal(await canSave(), false);
    }
    await tab.page.getByLabel('Hidden').uncheck();
    await save();
    assert.deepEqual(await reveal('vault'), { a: 'b' });
  });

  test('where lists are appended, an override holds the new items, and says what it cannot remove', async () => {
    await write.pillar(ROOT, 'colonnade_merge', fromPlain({ users: 'deep_append', ports: 'deep_append' }));
    await write.pillar(SHOPS, 'users', fromPlain({ names: ['a', 'b'], shell: 'sh' }));
    await write.pillar(SHOPS, 'ports', ['http']);
    await open('users', 'Set here for shop-1.example');
    await field().fill('names: [b, c]');
    await tab.waitForText('users:names keeps what it inherits');
    await tab.waitForText('users:shell keeps what it inherits');
    await save();
    assert.equal(await fetchValue('users'), '{"names":["a","b","c"],"shell":"sh"}');
    await open('ports', 'Set here for shop-1.example');
    await field().fill('[https, http]');
    await tab.waitForText('ports keeps its order, and new items come last');
    await field().fill('[http, https]');
    await waitForResult('https');
    await save();
    assert.equal(await fetchValue('ports'), '["http","https"]');
  });

  test('an override keeps the other merged names, and warns if only its merge setting was saved', async () => {
    const fetchMergeOptions = () => fetchValue('colonnade_merge');
    const before = await fetchMergeOptions();
    const override = async () => {
      await open('db', 'Set here for shop-1.example');
      await field().fill('host: db-2\nport: 1');
      await waitForResult('port');
    };
    await override();
    await save();
    assert.match(before, /"app":"deep"/u);
    assert.equal(await fetchMergeOptions(), before.replace(/\}$/u, ',"db":"deep"}'));
    await tab.button('Undo').click();
    await tab.waitForText('Undone');
    assert.equal(await fetchMergeOptions(), before);

    await override();
    await tab.page.route('**/pillars', (route) => route.abort());
    await tab.button(/^Save for/u).click();
    await tab.waitForText('colonnade_merge of shop-1.example now merges db');
    await tab.page.unrouteAll({ behavior: 'wait' });
    await tab.button('Discard draft').click();
  });

  test('a secret field in Text mode is saved only after confirmation, and switching modes keeps the input', async () => {
    await open('ntp');
    await field().fill('password: !secret hunter-text');
    await tab.waitForText('the secret after !secret stays readable');
    assert.deepEqual([await canSave(), await tab.button('Preview').isEnabled()], [false, false]);
    await tab.page.getByLabel('Save it as readable text').check();
    assert.ok(await canSave());
    await tab.button('Discard draft').click();

    await startNewPillar('login');
    await field().fill('user: anna');
    await tab.page.getByLabel('Secret', { exact: true }).check();
    await field().fill('hunter-masked');
    await tab.page.getByLabel('Plain', { exact: true }).check();
    assert.equal(await readEditorText(tab.page), 'user: anna');
    await tab.page.getByLabel('Secret', { exact: true }).check();
    await save();
    assert.deepEqual(await reveal('login'), { user: 'anna' });
  });

  test('a likely password is saved only once it is marked, and a lookup secret is always encrypted', async () => {
    const question = tab.page.getByRole('dialog', { name: 'This looks like a secret' });
    await startNewPillar('smtp');
    await field().fill('password: hunter-plain');
    await tab.button(/^Save for/u).click();
    await question.getByText('smtp:password looks like a secret').waitFor();
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    assert.equal(await tab.button('Save it readable').isEnabled(), false);
    await question.getByRole('button', { name: 'Cancel' }).click();
    await tab.page.locator('.editor').getByText('write !secret before the value').waitFor();
    assert.equal(await fetchKey('smtp'), undefined);
    await tab.button(/^Save for/u).click();
    await question.getByLabel('It is not a secret').check();
    await tab.button('Save it readable').click();
    await waitUntilClosed();
    assert.equal(await fetchValue('smtp'), '{"password":"hunter-plain"}');

    const name = 'colonnade_secret/smtp';
    await postOutline(SHOPS, name, { '!secret': 'old' }, true);
    await tab.goTo(`pillars/${await fetchPid(name)}`);
    await tab.button('Change').click();
    await field().fill('hunter-typed');
    await save();
    assert.equal(await reveal(name), 'hunter-typed');
    assert.doesNotMatch(
      stringifyOrdered(await callApi('GET', `/pillars/${await fetchPid(name)}`)),
      /hunter/u,
    );
  });

  test('when a pillar is sealed, its draft stays in memory and is not saved over the secret', async () => {
    const mine = await write.pillar(SHOPS, 'mine', 'a');
    const theirs = await write.pillar(SHOPS, 'theirs', 'a');
    await leaveDraft('mine', 'b');
    await leaveDraft('theirs', 'b');
    await tab.goTo(`pillars/${mine.pid}`);
    await tab.button('Seal').click();
    await tab.page
      .getByRole('form', { name: 'Make mine a secret' })
      .getByRole('button', { name: 'Seal' })
      .click();
    await tab.waitForText('mine is now a secret');
    await world.api.call('POST', `/pillars/${theirs.pid}/seal`, undefined, { 'if-match': theirs.etag });
    await resume('theirs for shops');
    await tab.waitForText('The pillar was changed to or from a secret');
    assert.equal(await tab.button('Overwrite with mine').isEnabled(), false);
    await press('Escape');
    await tab.button('2 drafts').click();
    assert.equal(await tab.page.getByText('May contain a secret, so it will be lost').count(), 2);
    for (const name of ['mine', 'theirs']) await tab.button(`Discard ${name} for shops`).click();
  });

  test('in a 200-line value, an error is marked on its line, and changes to two different fields are both kept', async () => {
    const { page } = tab;
    await open('sites');
    for (let line = 1; line < 5; line++) await press('ArrowDown');
    await press('End');
    await type(': x');
    await tab.button('Go to line 5').waitFor();
    assert.deepEqual(await page.locator('.cm-gutterElement.remarked').allTextContents(), ['5']);
    for (const _ of ': x') await press('Backspace');
    await type('0');
    await page.getByLabel('JSON', { exact: true }).check();
    assert.match(await readEditorText(page), /"listen": 4430/u);
    const theirs = { ...SITES, site60: { listen: 80 } };
    await write.update(pids.get('sites') ?? '', fromPlain(theirs));
    await tab.button(/^Save for/u).click();
    await tab.waitForText('saved a different value');
    for (const size of [PHONE, DESKTOP]) {
      await page.setViewportSize(size);
      for (const part of [page.getByRole('alert'), tab.button('Keep both')]) {
        const box = await part.boundingBox();
        assert.ok(box && box.y >= 0 && box.y + box.height <= size.height);
      }
    }
    await tab.button('Keep both').click();
    await waitUntilClosed();
    assert.equal(
      await fetchValue('sites'),
      JSON.stringify({ ...theirs, site1: { ...SITES.site1, listen: 4430 } }),
    );
  });

  test('where both changed a field, mine wins, and their other fields stay unless I drop them', async () => {
    const { pid } = await write.pillar(SHOPS, 'nginx', fromPlain({ workers: 1, keepalive_s: 1 }));
    const causeConflict = async (mine: string, theirs: object) => {
      await open('nginx');
      await field().fill(mine);
      await write.update(pid, fromPlain(theirs));
      await tab.button(/^Save for/u).click();
      await tab.waitForText('You both changed nginx:workers.');
    };
    await causeConflict('workers: 2\nkeepalive_s: 1', { workers: 3, keepalive_s: 3 });
    await tab.button('Keep their other changes').click();
    await waitUntilClosed();
    assert.equal(await fetchValue('nginx'), '{"workers":2,"keepalive_s":3}');
    await causeConflict('workers: 4\nkeepalive_s: 3', { workers: 5, keepalive_s: 5 });
    await tab.page.getByLabel('Drop their change').check();
    await tab.button('Overwrite with mine').click();
    await waitUntilClosed();
    assert.equal(await fetchValue('nginx'), '{"workers":4,"keepalive_s":3}');
  });

  test('a mapping that the other user deleted is named, even if none of their change can be kept', async () => {
    const { pid } = await write.pillar(SHOPS, 'cache', fromPlain({ disk: { size: 1, ttl: 1 }, on: true }));
    await open('cache');
    await field().fill('disk: {size: 2, ttl: 1}\n"on": true');
    await write.update(pid, fromPlain({ on: true }));
    await tab.button(/^Save for/u).click();
    await tab.waitForText('They deleted cache:disk. Saving restores everything that your draft has there.');
    await tab.button('Overwrite with mine').click();
    await waitUntilClosed();
    assert.equal(await fetchValue('cache'), '{"disk":{"size":2,"ttl":1},"on":true}');
  });

  const relocate = async (pid: string, action: 'move' | 'rename', body: ValueObject) => {
    const etag = String((await callApi('GET', `/pillars/${pid}`)).etag);
    await world.api.call('POST', `/pillars/${pid}/${action}`, body, { 'if-match': etag });
  };

  test('a move or a rename is reported before the save is applied to the changed pillar', async () => {
    await write.minion(MASTER, 'other.example', []);
    const { pid } = await write.pillar(SHOPS, 'pool', fromPlain({ min: 1, max: 1 }));
    await open('pool');
    await field().fill('min: 1\nmax: 2');
    await relocate(pid, 'move', ROOT);
    await tab.button('Save for 2 minions').click();
    await tab.waitForText(/was moved from shops to base\..*in force on 3 minions/u);
    assert.doesNotMatch((await tab.page.getByRole('alert').textContent()) ?? '', /value|fields/u);
    await relocate(pid, 'rename', { name: 'pools' });
    await write.update(pid, fromPlain({ min: 0, max: 1 }));
    await tab.button('Save pool for base').click();
    await tab.waitForText('moved from shops to base and renamed from pool to pools. Its value changed too.');
    await tab.button('Keep both').click();
    await waitUntilClosed();
    assert.equal(await fetchValue('pools', 'other.example'), '{"min":0,"max":2}');
  });

  const replaceField = async (name: string) => {
    await postOutline(SHOPS, name, { password: { '!secret': 'old' } });
    const pid = String(await fetchPid(name));
    await tab.goTo(`pillars/${pid}`);
    await tab.button(/^Replace/u).click();
    await field().fill('new');
    return pid;
  };

  test('a move is reported before a secret field is replaced', async () => {
    await relocate(await replaceField('ldap'), 'move', ROOT);
    await tab.button(/^Save for/u).click();
    await tab.waitForText('was moved from shops to base');
    assert.deepEqual(await reveal('ldap'), { password: 'old' });
    await tab.button('Save ldap:password for base').click();
    await waitUntilClosed();
    assert.deepEqual(await reveal('ldap'), { password: 'new' });
  });

  test('the draft of a deleted pillar is kept, and is saved once the pillar is restored', async () => {
    const { pid } = await write.pillar(SHOPS, 'banner', 'old');
    await open('banner');
    await field().fill('mine');
    await write.remove(pid);
    await tab.button(/^Save for/u).click();
    await tab.waitForText(/deleted this pillar .*Your draft is kept/u);
    assert.equal(await canSave(), false);
    assert.deepEqual(await findAccessibilityProblems(tab.page), []);
    await press('Escape');
    await resume('banner for shops');
    await tab.page.getByRole('link', { name: 'restore the pillar' }).click();
    await tab.button('Restore').click();
    await tab.button(/^Save/u).click();
    await tab.waitForText('banner was put back');
    await resume('banner for shops');
    await tab.waitForText('with the same value that you started from');
    await save();
    assert.equal(await fetchValue('banner'), '"mine"');
  });

  test('"Replace" and "Save all" report that the pillar is gone, and keep the draft', async () => {
    await write.remove(await replaceField('radius'));
    await tab.button(/^Save for/u).click();
    await tab.page.getByRole('link', { name: 'restore the pillar' }).click();
    await tab.button('Restore').waitFor();
    await resume('radius:password for shops');
    await tab.button('Discard draft').click();

    const { pid } = await write.pillar(SHOPS, 'footer', 'old');
    await open('footer');
    await field().fill('mine');
    const previewResponse = tab.page.waitForResponse('**/explain/preview*');
    await tab.button('Preview').click();
    await previewResponse;
    const etag = String((await callApi('GET', `/pillars/${pid}`)).etag);
    await world.api.call('POST', `/pillars/${pid}/purge`, undefined, { 'if-match': etag });
    await tab.button('Save all').click();
    await tab.waitForText('footer is gone. Open its draft');
    await resume('footer for shops');
    await tab.waitForText('you can copy it into a new pillar');
    assert.equal(await readEditorText(tab.page), 'mine');
    await tab.button('Discard draft').click();
  });

  test('a save with no response keeps the text, and "Save all" takes a reason and reports what it saved', async () => {
    await open('ntp');
    await field().fill('new');
    await tab.page.route('**/pillars/*', (route) => route.abort());
    await tab.button(/^Save/u).click();
    await tab.waitForText('Your text is kept. Save again when the server is back.');
    await tab.page.unrouteAll({ behavior: 'wait' });
    await tab.button('Preview').click();
    await open('motd');
    await field().fill('mine');
    await tab.button('Preview').click();
    await write.update(pids.get('motd') ?? '', 'theirs');
    await tab.page.getByLabel('Reason').fill('Both at once');
    await tab.button('Save all').click();
    await tab.waitForText('someone else changed motd in the meantime');
    await tab.waitForText('1 change saved');
    const [toast, tray] = await Promise.all(
      ['.toast', '.tray'].map((part) => tab.page.locator(part).boundingBox()),
    );
    assert.ok(toast && tray && toast.y + toast.height <= tray.y, 'the message covers the tray');
    assert.match(
      stringifyOrdered(await callApi('GET', `/pillars/${pids.get('ntp')}/versions`)),
      /Both at once/u,
    );
    await tab.button('Discard').click();
  });

  test('drafts survive navigation and signing in again, a reload keeps those without secrets, and other users see none', async () => {
    const { page } = tab;
    const anna = { sub: 'anna', roles: ['editor'] };
    const first = await addUser(world, anna);
    const second = await addUser(world, anna);
    const enter = async (token: string) => {
      await page.getByLabel('API token').fill(token);
      await tab.button('Sign in').click();
    };
    await tab.signIn(first.token, SHOP_SCREEN);
    await waitUntilLoaded(page);
    await leaveDraft('key', 'hunter-whole');
    await leaveDraft('db', 'password: [!secret hunter-unparsed');
    await open('app', 'Change for shops');
    await field().fill('password: hunter-over');
    await press('Escape');
    await open('ntp');
    await field().fill('plain draft');
    await world.api.call('DELETE', `/tokens/${first.id}`);
    await press('Control+Enter');
    await enter(second.token);
    await tab.button('4 drafts').waitFor();
    await resume('key for base');
    assert.equal(await readEditorText(page), 'hunter-whole');

    // This runs before the console's script, which empties the storage.
    await page.addInitScript(
      "if (origin !== 'null') window.handedOver = JSON.stringify([sessionStorage, localStorage])",
    );
    await page.reload();
    const handedOver = await page.evaluate<string>('window.handedOver');
    assert.match(handedOver, /plain draft/u);
    assert.doesNotMatch(handedOver, /hunter/u);
    await tab.button('1 draft').click();
    assert.deepEqual(await findAccessibilityProblems(page), []);
    await tab.button('ntp for shops').click();
    assert.equal(await readEditorText(page), 'plain draft');
    await press('Escape');

    await tab.button(/^Account/u).click();
    await tab.button('Sign out').click();
    await tab.button('Discard and sign out').click();
    await enter((await addUser(world, { sub: 'ben', roles: ['editor'] })).token);
    await open('ntp');
    assert.equal(await readEditorText(page), 'new');
    await page.reload();
    assert.equal(await page.evaluate('window.handedOver'), '[{},{}]');
  });

  test('a role scoped to one collection is offered only its own paths and the facts', async () => {
    const request = { sub: 'narrow', scoped_roles: [{ role: 'editor', collections: ['shops'] }] };
    await tab.signIn((await addUser(world, request)).token, `pillars/${pids.get('db')}`);
    await tab.button('Change').click();
    await field().fill('a: !ref ');
    await tab.page.getByRole('option', { name: 'colonnade:host' }).waitFor();
    await tab.page.getByRole('option', { name: 'db:port' }).waitFor();
    assert.equal(await tab.page.getByRole('option', { name: 'db:legacy' }).count(), 0);
    await tab.button('Discard draft').click();
  });

  test('a layer has a button only where the role may write, and never in the view of the past', async () => {
    const request = {
      sub: 'team',
      roles: ['viewer'],
      scoped_roles: [{ role: 'editor', collections: ['shops'] }],
    };
    await tab.signIn((await addUser(world, request)).token, `${SHOP_SCREEN}?key=key`);
    await tab.button('Set here for shops').waitFor();
    assert.deepEqual(await tab.page.locator('.why :is(.actions, .strata) button').allTextContents(), [
      'Set here',
    ]);
    await tab.goTo(`${SHOP_SCREEN}?key=key&at=${new Date().toISOString()}`);
    await tab.page.locator('.strata').waitFor();
    assert.equal(await tab.page.locator('.strata button').count(), 0);
  });

  testDraftsAndConsequences(() => ({ world, tab }));
});
