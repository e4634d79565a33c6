import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { open, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { createConsoleSignInLink } from '@colonnade/embedded';
import { getCliPath } from '@colonnade/test-support/bundles';
import { generateByteExactFiles } from '@colonnade/test-support/byte-exact-files';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parseValue, stringifyOrdered, type ValueObject } from '@colonnade/value';
import {
  browserSkipReason,
  type ConsoleTab,
  findAccessibilityProblems,
  launchBrowser,
  OVERFLOW_SCRIPT,
  openTab,
  waitUntilLoaded,
} from './browser.ts';
import { getEditorField, readEditorText } from './editor.ts';
import {
  addUser,
  BIG_MINION_SCREEN,
  DESK_SCREEN,
  fillFleet,
  fillShopEstate,
  GATE_HOOK,
  holdBackValue,
  MASTER,
  SECRET,
  SHOP_SCREEN,
  VAULT_SCREEN,
  writeHook,
} from './estate.ts';
import { createScenes } from './scenes.ts';

const CLI = getCliPath();
const ROOT = { tgt_type: 'root' };
const LONG_WAIT = { limitMs: 45_000, everyMs: 100 };
const NUMBERS_FROM_TOP = `[...document.querySelectorAll('.pad > *')]
  .sort((a, b) => a.offsetTop - b.offsetTop).map((row) => Number(/value_(\\d+)/.exec(row.textContent)[1]))`;

describe('the console in Chromium', { skip: browserSkipReason, timeout: 600_000 }, () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let write: ReturnType<typeof createEstateWriter>;
  let pids: Map<string, string>;
  let tab: ConsoleTab;
  let link: string;

  before(async () => {
    const auditPolicyFile = path.join(resources.use(await tempDir('console')).path, 'policy.yaml');
    await writeFile(
      auditPolicyFile,
      'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: RequestResponse}]\n',
    );
    world = resources.use(
      await startTestStack({ exchangePort: 0, auditPolicyFile, env: { REQUEST_BUDGET_MS: '30000' } }),
    );
    write = createEstateWriter(world.api);
    pids = await fillShopEstate(world);
    tab = await openTab(resources.use(await launchBrowser()), world.stack.api.url);
    link = await createConsoleSignInLink(world.stack, SHOP_SCREEN);
    await tab.page.goto(link);
    await waitUntilLoaded(tab.page);
  });
  afterEach(() => assert.deepEqual(tab.problems.splice(0), []));
  after(() => resources.disposeAsync());

  const get = async (url: string) => (await world.api.call('GET', url)).value as ValueObject;
  const explain = () => get(`/explain?master=${MASTER}&minion_id=shop-1.example`);
  /** Returns the value that shop-1 receives, as JSON. */
  const fetchValue = async (name: string) =>
    stringifyOrdered(
      ((await explain()).keys as ValueObject[]).find((key) => key.name === name)?.value ?? null,
    );
  const waitForValue = (name: string, json: string) =>
    waitFor(`${name} = ${json}`, async () => (await fetchValue(name)) === json, LONG_WAIT);
  const colonnade = (...args: string[]) => {
    const { api, secrets, dir } = world.stack;
    const env = {
      COLONNADE_URL: api.url,
      COLONNADE_TOKEN_FILE: secrets.adminTokenFile,
      XDG_CONFIG_HOME: dir,
    };
    return promisify(execFile)(process.execPath, [CLI, ...args], { env });
  };
  const field = () => getEditorField(tab.page);
  const press = (key: string) => tab.page.keyboard.press(key);
  const waitForFocus = (text: string) => tab.page.locator('button:focus', { hasText: text }).waitFor();
  const edit = async (screen: string, text: string) => {
    await tab.goTo(screen);
    await tab.button('Change').click();
    await field().fill(text);
  };

  test('the link signs in, drops its code from the URL, and shows the wrong value, its author and the previous value', async () => {
    assert.equal(tab.page.url(), link.split('?')[0]);
    assert.match(
      (await tab.row('').allInnerTexts()).join(),
      /^payment_host\s+pay.staging.example\s+was pay-eu-2.example\s+deploy-bot/u,
    );
    await tab.row('').getByLabel('from shops over europe over base').waitFor();
  });

  test('the view of the past marks the old value and links back to the present', async () => {
    await press('[');
    await tab
      .row(/pay-eu-2.example\s*is now pay.staging.example/u)
      .locator('.past')
      .waitFor();
    await tab.waitForText('Tasks show their current state');
    await tab.button('Back to now').click();
    await tab.row('was pay-eu-2.example').waitFor();
  });

  test('the history of a mapping shows the keys that differ', async () => {
    await tab.row('nginx').click();
    await tab.waitForText('timeout_s: 5');
    assert.deepEqual(await tab.page.locator('.history .mono').allTextContents(), [
      'timeout_s: 5',
      'timeout_s: 30',
    ]);
  });

  test('three clicks put the old value back, and Undo reverses that', async () => {
    await tab.row('payment_host').click();
    await tab.button('Put back pay-eu-2.example').click();
    await tab.button('Save for 24 minions').click();
    await waitForValue('payment_host', '"pay-eu-2.example"');
    await tab.button('Undo').click();
    await waitForValue('payment_host', '"pay.staging.example"');
    await tab.waitForText('Undone');
  });

  test('the keyboard alone does the same', async () => {
    await tab.goTo(SHOP_SCREEN);
    await waitUntilLoaded(tab.page);
    await press('j');
    await press('j');
    await tab.waitForText('Put back 2026.11.2');
    await press('Enter');
    await waitForFocus('Put back');
    await press('Enter');
    await tab.page.locator('.reason input:focus').waitFor();
    await press('Enter');
    await waitForValue('release', '"2026.11.2"');
  });

  test('putting back removes a new override, and restores a deleted key', async () => {
    await write.remove(pids.get('europe/cdn_origin') ?? '');
    for (const [name, value] of [
      ['log_level', 'debug'],
      ['cdn_origin', 'cdn-eu.example'],
    ] as const) {
      await tab.goTo(`${SHOP_SCREEN}?key=${name}`);
      await tab.button(`Put back ${value}`).click();
      await tab.button(/^Save/u).click();
      await waitForValue(name, `"${value}"`);
      await tab.waitForText(`${name} was `);
    }
  });

  test('putting back does not overwrite a concurrent change', async () => {
    await tab.goTo(`${SHOP_SCREEN}?key=release`);
    await tab.button(/^Put back/u).click();
    await write.update(pids.get('shops/release') ?? '', 'hotfix');
    await tab.button(/^Save/u).click();
    await tab.waitForText('changed release in the meantime');
    assert.equal(await fetchValue('release'), '"hotfix"');
    await tab.button('Something changed. Show it').click();
    await tab.row('hotfix').waitFor();
  });

  test('a preview writes nothing, Discard leaves no trace, and saved text stays text', async () => {
    const { clock } = await explain();
    await edit(`${SHOP_SCREEN}?key=motd`, '<b>draft</b>');
    await tab.button('Preview').click();
    await tab.row('Managed by Salt → <b>draft</b>').waitFor();
    await tab.button('Discard').click();
    await tab.waitForText('As before');
    assert.doesNotMatch(await tab.page.content(), /draft/u);
    assert.equal((await explain()).clock, clock);
    await edit(`${SHOP_SCREEN}?key=motd`, '1.10');
    await tab.button('Preview').click();
    await tab.button('Save all').click();
    await waitForValue('motd', '"1.10"');
  });

  test('Undo restores the other values when someone has since changed the first one', async () => {
    const motd = await fetchValue('motd');
    await tab.goTo(SHOP_SCREEN);
    for (const name of ['release', 'motd']) {
      await tab.row(name).click();
      await tab.button('Change').click();
      await field().fill('draft');
      await tab.button('Preview').click();
    }
    await tab.button('Save all').click();
    await tab.waitForText('2 changes saved');
    await write.update(pids.get('shops/release') ?? '', 'hotfix');
    await tab.button('Undo').click();
    await tab.waitForText('Undo failed');
    assert.deepEqual([await fetchValue('release'), await fetchValue('motd')], ['"hotfix"', motd]);
  });

  test('a save against a newer version shows both values and overwrites neither', async () => {
    const pid = pids.get('europe/currency') ?? '';
    await edit(`pillars/${pid}`, 'CHF');
    await write.update(pid, 'GBP');
    await tab.button(/^Save/u).click();
    await tab.waitForText('saved a different value');
    assert.deepEqual(await tab.page.locator('.diff:not(.effects *) > *').allInnerTexts(), ['GBP', 'CHF']);
    assert.deepEqual([await fetchValue('currency'), await readEditorText(tab.page)], ['"GBP"', 'CHF']);
    await tab.button('Overwrite with mine').click();
    await waitForValue('currency', '"CHF"');
  });

  test('an edit keeps large integers, floats and the order of keys', async () => {
    const json = '{"z":9007199254740993,"443":1.0,"22":"old\\r\\n","__proto__":[]}';
    await tab.goTo(`pillars/${(await write.pillar(ROOT, 'exact', parseValue(json))).pid}`);
    await tab.button('Change').click();
    await tab.page.getByLabel('JSON', { exact: true }).check();
    const text = await readEditorText(tab.page);
    await field().fill(`${text},`);
    await tab.waitForText('This cannot be saved');
    await field().fill(text.replace('old', 'new'));
    await tab.button(/^Save/u).click();
    await waitForValue('exact', json.replace('old', 'new'));
  });

  const reveal = async (pid: string) =>
    ((await world.api.call('POST', `/pillars/${pid}/reveal`)).value as ValueObject).value;
  const save = async () => {
    await tab.button(/^Save/u).click();
    await field().waitFor({ state: 'detached' });
  };

  test('a pasted or uploaded SSH key, PEM chain or CRLF file is stored unchanged', async () => {
    const { page } = tab;
    const texts = await generateByteExactFiles();
    const { pid } = await write.pillar(ROOT, 'exact_text', 'old', true);
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await tab.goTo(`pillars/${pid}`);
    for (const text of Object.values(texts)) {
      await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
      await tab.button('Change').click();
      await field().press('Control+v');
      await save();
      assert.equal(await reveal(pid), text);
    }
    const mixed = texts.crlf_file + texts.ssh_key;
    await tab.button('Change').click();
    await page
      .getByLabel('Read a file')
      .setInputFiles({ name: 'f', mimeType: 'text/plain', buffer: Buffer.from(mixed) });
    await save();
    assert.equal(await reveal(pid), mixed);
    await tab.goTo(`pillars/${pid}`);
    await tab.button('Reveal for 30 s').click();
    await tab.button('Hide').waitFor();
    assert.equal(await page.textContent('.secret span'), mixed);
    await tab.goTo(`pillars/${(await write.pillar(ROOT, 'crlf', 'a\r\nb\r\n')).pid}`);
    await tab.button('Change').click();
    await field().press('Control+End');
    await page.keyboard.type('c\n');
    await save();
    assert.equal(await fetchValue('crlf'), '"a\\r\\nb\\r\\nc\\r\\n"');
  });

  test('a secret changes type only when the user confirms it, and Enter does not become part of its value', async () => {
    const { pid } = await write.pillar(ROOT, 'shop_db', { user: 'shop' }, true);
    await edit(`pillars/${pid}`, '{"user":"shop","port":5432}');
    await tab.waitForText('The secret would change from a mapping to text');
    assert.ok(await tab.button(/^Save/u).isDisabled());
    await tab.page.getByLabel('JSON', { exact: true }).check();
    await save();
    await tab.waitForText('shop_db was saved: mapping, 2 keys');
    await edit(`pillars/${pid}`, 'hunter2');
    await press('Enter');
    await tab.page.getByLabel('Save it as text').check();
    await save();
    await tab.waitForText('shop_db was saved: text, 7 characters');
    assert.equal(await reveal(pid), 'hunter2');
  });

  test('a plain pillar gets a secret field and a reference in YAML; fields are revealed, replaced and rotated', async () => {
    const { page } = tab;
    const { pid } = await write.pillar(ROOT, 'relay', { port: 25n });
    const revealField = async (path: string) =>
      ((await world.api.call('POST', `/pillars/${pid}/reveal?field=${path}`)).value as ValueObject).value;
    const row = (path: string) => page.locator('.field', { hasText: new RegExp(`^${path}`, 'u') });
    await tab.goTo(`pillars/${pid}`);
    await tab.button('Change').click();
    await field().fill('port: 25\npassword: !hunter2');
    await tab.waitForText('a tag that is not one of');
    await field().fill(
      'port: 25\npassword: !secret first-text\nagain: !ref relay:port\nmade: !generate password',
    );
    assert.doesNotMatch((await page.locator('.editor .changes').textContent()) ?? '', /first-text/u);
    await save();
    const generatedValue = await revealField('made');

    await tab.goTo(`${SHOP_SCREEN}?key=relay`);
    await row('again').getByRole('link', { name: 'relay:port' }).waitFor();
    await row('password').getByRole('button', { name: 'Reveal' }).click();
    await tab.waitForText('first-text');
    assert.deepEqual(await page.evaluate(OVERFLOW_SCRIPT), []);
    await row('password').getByRole('button', { name: 'Replace' }).click();
    await field().fill('second-text');
    await save();
    assert.equal(await revealField('password'), 'second-text');
    await row('made').getByRole('button', { name: 'Rotate' }).click();
    await tab.button('Rotate for all its minions').click();
    await tab.waitForText('made was rotated');
    assert.notEqual(await revealField('made'), generatedValue);

    const outline = { pin: { '!secret': 1234n }, gone: { '!ref': 'nowhere' } };
    await world.api.call('PUT', `/pillars/${pid}/outline?force=true`, { outline }, { 'if-match': '*' });
    await tab.goTo(`pillars/${pid}`);
    await row('pin').getByRole('button', { name: 'Replace' }).click();
    await field().fill('5678');
    await tab.waitForText('The secret would change from a number to text');
    await tab.button('Discard draft').click();
    await tab.goTo(SHOP_SCREEN);
    await tab.waitForText('the minion gets no pillar');
    await write.remove(pid);
  });

  test("a preview leaves out others' changes, and invisible characters are shown", async () => {
    await edit(`${SHOP_SCREEN}?key=motd`, 'mine');
    await write.pillar(ROOT, 'zero\u200bwidth ', 'abc\u202edcba');
    await tab.button('Preview').click();
    await tab.waitForText(/^Would change1$/u);
    await tab.button('Discard').click();
    await tab.goTo(`${SHOP_SCREEN}?q=zero`);
    await tab.row(/"zero\\u200bwidth ".*"abc\\u202edcba"/u).waitFor();
  });

  test('a merged key shows where each part comes from, and a change in a lower layer can be put back', async () => {
    await write.pillar(ROOT, 'colonnade_merge', { feature_flags: 'deep' });
    await write.update(pids.get('canary/feature_flags') ?? '', { new_cart: true, beta: true });
    await tab.goTo(`${SHOP_SCREEN}?key=feature_flags`);
    await tab.row('beta was not set').waitFor();
    assert.deepEqual(await tab.page.locator('.field > :is(:first-child, .origin)').allTextContents(), [
      'new_cart ',
      'shops',
      'beta ',
      'canary',
    ]);
    await tab.button(/^Put back/u).click();
    await tab.button('Save for 3 minions').click();
    await waitForValue('feature_flags', '{"new_cart":false}');
    await tab.waitForText('feature_flags was put back');
  });

  test('all keys of a collection can be rolled back to a point in time', async () => {
    await write.update(pids.get('canary/kernel_reboot') ?? '', 'never');
    await tab.goTo('collections/canary');
    const yesterday = new Date(Date.now() - 86_400_000).toISOString().slice(0, 16);
    const choose = async () => {
      await tab.button('Put all pillars back…').click();
      await tab.page.getByLabel('As they were at').fill(yesterday);
    };
    await choose();
    await tab.waitForText('There is no Undo');
    await tab.button('Save 1 change').click();
    await waitForValue('kernel_reboot', '"nightly"');
    await tab.waitForText('1 pillar put back');
    await choose();
    await tab.waitForText('The pillars already match their state at that time');
  });

  test('a change from the CLI is announced without moving what the user is reading', async () => {
    await tab.goTo('activity');
    await waitUntilLoaded(tab.page);
    const top = tab.page.locator('.event p').first();
    const readTopRow = async () => [await top.textContent(), await top.boundingBox()];
    const earlier = await readTopRow();
    await colonnade('pillar', 'create', 'greeting', '--root', '--value', '1');
    await tab.waitForText(/Show \d new/u);
    assert.deepEqual(await readTopRow(), earlier);
    await waitFor(
      'the record',
      async () => stringifyOrdered(await get('/audit?name=greeting')).includes('create'),
      LONG_WAIT,
    );
    await tab.button(/Show \d new/u).click();
    await tab.waitForText('bootstrap-admin created greeting in base');
  });

  test('Ctrl-K, a name and Enter open the match from any screen', async () => {
    const searches = [
      ['minions', 'SHOP-2', `minions/${MASTER}/shop-2.example`],
      [SHOP_SCREEN, 'europe', 'collections/europe'],
      ['collections', 'kernel_', `pillars/${pids.get('canary/kernel_reboot')}`],
      ['activity', '=logs.example', `pillars/${pids.get('base/log_target')}`],
      ['health', 'shop-1', SHOP_SCREEN],
      [`pillars/${pids.get('base/motd')}`, 'health', 'health'],
    ] as const;
    for (const [from, text, to] of searches) {
      await tab.goTo(from);
      await press('Control+k');
      await tab.page.keyboard.insertText(text);
      await press('Enter');
      await tab.page.waitForURL(({ hash }) => hash === `#/${to}`);
    }
    assert.doesNotMatch(tab.addresses.join(), /logs\.example/u);
    for (const screen of ['system', 'health', 'collections']) {
      await tab.page.keyboard.type(`g${screen[0]}`);
      await tab.page.waitForURL(({ hash }) => hash === `#/${screen}`);
    }
  });

  test('rules, directives and techniques are listed separately from keys, and link to their history', async () => {
    const { page } = tab;
    const names = (label: string) =>
      page.getByRole('listbox', { name: label }).locator('b').allTextContents();
    await tab.goTo('collections/offices');
    await tab.row('Welcome text: uses banner/1.0, priority 2').waitFor();
    assert.deepEqual(await names('Pillars'), ['rule/of_thumb']);
    assert.deepEqual(await names('Policy definitions'), [
      'directive legal',
      'directive welcome',
      'rule login',
      'rule print',
      'technique banner/1.0',
    ]);
    await tab.goTo(`${DESK_SCREEN}?q=ne`);
    await tab.row('runs one directive').waitFor();
    assert.match((await page.textContent('.list')) ?? '', /timezone.*Policy definitions1technique banner/u);
    await tab.goTo(`${DESK_SCREEN}?show=policies`);
    await tab.waitForText(/Does not run.*cups/u);
    assert.equal(await page.getByRole('link', { name: 'cups' }).count(), 0);
    await page.getByRole('link', { name: 'Welcome text' }).click();
    await tab.waitForText('History in offices');
  });

  test('a failed hook is named, and its button runs it again for the same minion', async () => {
    await tab.goTo('health');
    await writeHook(world, 'echo "no route" >&2; exit 1');
    await write.minion(MASTER, 'db-1.example', ['databases']);
    await tab.waitForText('The hook 20-notify-balancer failed');
    await tab.waitForText(`for db-1.example on ${MASTER}`);
    await writeHook(world, 'test "$RUDDER_NODE_ID" = db-1.example');
    await tab.button('Run the hooks again').click();
    await tab.button('Run').click();
    await tab.waitForText('Nothing needs attention');
  });

  test('a value that a hook holds back is marked, with the cause', async () => {
    await holdBackValue(world);
    await tab.goTo(VAULT_SCREEN);
    await tab.waitForText(/1 pillar not accepted yet.*10-check/u);
    await tab.button('Waiting 1').click();
    assert.deepEqual(await tab.page.locator('.list .name > *').allTextContents(), ['motd', 'waiting']);
    assert.doesNotMatch((await tab.page.textContent('.strata')) ?? '', /in force/u);
    await tab.page.getByRole('link', { name: 'generation', exact: true }).click();
    await tab.waitForText('hook-runner failed to generate policies');
  });

  test('axe finds nothing serious in dark and light, and nothing scrolls sideways at 390 px', async () => {
    const problems: string[] = [];
    for (const [name, show] of Object.entries(createScenes(tab, pids))) {
      await show();
      problems.push(...(await findAccessibilityProblems(tab.page)).map((problem) => `${name}, ${problem}`));
      await press('Escape');
    }
    assert.deepEqual(problems, []);
  });

  test('the mark disappears automatically when a generation accepts the value', async () => {
    await tab.signIn(world.stack.secrets.adminToken, VAULT_SCREEN);
    await tab.row('waiting').waitFor();
    await writeHook(world, 'exit 0', GATE_HOOK);
    await write.pillar(
      { tgt_type: 'minion', master: 'salt-west', minion_id: 'vault-1.example' },
      'freeze',
      false,
    );
    await tab.waitForText('No pillars are waiting');
    await tab.waitForText('in force');
  });

  test('a lost connection is shown, and the screen recovers automatically', async () => {
    await tab.signIn(world.stack.secrets.adminToken, SHOP_SCREEN);
    await tab.row('payment_host').waitFor();
    await world.stack.api.kill('SIGKILL');
    await tab.waitForText(/Not live since \d\d:\d\d/u);
    await tab.goTo('minions');
    await tab.waitForText('pillar-api does not answer');
    await world.stack.api.restart();
    await tab.row('shop-1.example').waitFor();
    await tab.waitForText(/^(?:Live|Delayed)$/u);
  });

  test('a viewer has no buttons, a missing permission is named, and a revoked token signs out', async () => {
    await tab.signIn('“wrong”');
    await tab.waitForText('This token is invalid');
    await tab.signIn(
      (await addUser(world, { sub: 'reader', roles: ['viewer'] })).token,
      `${SHOP_SCREEN}?key=db_password`,
    );
    await tab.waitForText('All versions');
    assert.equal(await tab.button(/^(Change|Put back|Reveal)/u).count(), 0);
    await tab.goTo('activity');
    await tab.waitForText(/(changed|restored) payment_host in shops/u);
    const scoped = await addUser(world, {
      sub: 'scoped',
      scoped_roles: [
        { role: 'editor', collections: ['shops'] },
        { role: 'viewer', tgt_types: ['root'] },
      ],
    });
    await tab.signIn(scoped.token, SHOP_SCREEN);
    for (const text of [
      'Your role does not cover everything a minion gets',
      'editor for shops; viewer for base',
    ])
      await tab.waitForText(text);
    await tab.goTo('collections/shops');
    await tab.row('payment_host').waitFor();
    await world.api.call('DELETE', `/tokens/${scoped.id}`);
    await tab.page.evaluate("location.hash = '#/minions'");
    await tab.waitForText('Your token has expired or was revoked');
  });

  test('the activity screen says how far a log that is behind reaches', async () => {
    const json = { items: [], next_cursor: null, unverified: 0, complete_until: '2026-06-15T12:00:00.000Z' };
    await tab.page.route('**/audit?*', (route) => route.fulfill({ json }));
    await tab.signIn(world.stack.secrets.adminToken, 'activity?name=behind');
    await tab
      .waitForText('is behind, so requests after')
      .finally(() => tab.page.unrouteAll({ behavior: 'wait' }));
  });

  test('the activity screen keeps looking until it has rows, and says how far it has come', async () => {
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => tab.page.unrouteAll({ behavior: 'ignoreErrors' }));
    const { id, token, api } = await addUser(world, { sub: 'patient', roles: ['editor'] });
    await api.call('POST', '/collections', { id: 'far', name: 'far' });
    // Real pages are empty only if a second wasn't enough, so put empty ones in front of the real one.
    const { promise: isSeen, resolve: markSeen } = Promise.withResolvers<void>();
    await tab.page.route('**/audit?*', async (route) => {
      const url = new URL(route.request().url());
      const page = Number(url.searchParams.get('cursor'));
      const json = { items: [], unverified: 0, searched_back_to: `202${5 - page}-06-15T12:00:00.000Z` };
      if (page < 2) return route.fulfill({ json: { ...json, next_cursor: String(page + 1) } });
      await isSeen;
      url.searchParams.delete('cursor');
      return route.continue({ url: url.href });
    });
    await tab.signIn(world.stack.secrets.adminToken, 'activity?user=patient');
    await tab.waitForText(/Searching the audit log, now back to .*2024/u);
    await tab.button('Stop searching').waitFor();
    markSeen();
    await tab.waitForText('created collection');
    await tab.page.unrouteAll({ behavior: 'wait' });
    await tab.goTo('activity?name=none-such');
    await tab.waitForText('Nothing matches');
    await tab.page.getByLabel('Token ID').fill(token);
    await press('Enter');
    await tab.page.getByLabel('Pillar or object').fill('');
    await press('Enter');
    await tab.waitForText('created collection');
    assert.match(tab.page.url(), new RegExp(`activity\\?token_id=${id}$`, 'u'));
    assert.equal(await tab.page.locator('.feed li').count(), 1);
  });

  test('the activity screen says when its period begins before the audit log does', async () => {
    const coverage = { complete_since: '2025-03-04T12:00:00.000Z', kept_since: '2024-03-04T12:00:00.000Z' };
    await tab.page.route(/\/audit\?.*user=ancient/u, (route) =>
      route.fulfill({ json: { items: [], unverified: 0, next_cursor: null, ...coverage } }),
    );
    await tab.signIn(world.stack.secrets.adminToken, 'activity?user=ancient');
    await tab.waitForText(/the full audit log begins at .*2025.*only changes, reveals .* back to .*2024/u);
    await tab.page.unrouteAll({ behavior: 'wait' });
    await tab.goTo('activity?name=none-such');
    await tab.page.getByText('the full audit log begins').waitFor({ state: 'detached' });
    await tab.waitForText('Nothing matches');
  });

  test('the activity screen and `audit list` report that they skipped an altered log line', async () => {
    await using log = await open(world.stack.auditLog, 'r+');
    const text = await log.readFile('latin1');
    // The activity screen skips reads, so tamper with the record of a change.
    const isChange = (line: string): boolean => {
      const { stage, verb, requestURI } = JSON.parse(line);
      return stage === 'ResponseComplete' && verb === 'create' && requestURI === '/pillars';
    };
    const line =
      text.split('\n').find((candidate) => candidate.includes('greeting') && isChange(candidate)) ??
      assert.fail();
    await log.write('G', text.indexOf('greeting', text.indexOf(line)));
    await assert.rejects(colonnade('audit', 'list', '--name', 'greeting'), {
      code: 8,
      stderr: /hash chain.*: 1\. .*audit verify/u,
    });
    await tab.signIn(world.stack.secrets.adminToken, 'activity?name=greeting');
    await tab.waitForText('skipped 1 line');
  });

  test('with 50,000 minions and 3,000 keys, only visible rows are rendered, and the last one can be found', async () => {
    await fillFleet(world);
    await tab.signIn(world.stack.secrets.adminToken, BIG_MINION_SCREEN);
    await waitUntilLoaded(tab.page);
    const elements = await tab.page.locator('.pad > *').elementHandles();
    await tab.page.evaluate("document.querySelector('.list').scrollTop = 50_000");
    await tab.row('value_1460').waitFor();
    const numbers = await tab.page.evaluate<number[]>(NUMBERS_FROM_TOP);
    assert.deepEqual(
      numbers,
      elements.map((_, index) => (numbers[0] ?? 0) + index),
    );
    assert.ok(await elements[0]?.isVisible(), 'scrolling keeps the elements of the rows');
    await press('j');
    await press('End');
    await tab.row('"port": 2999').waitFor();
    assert.ok((await tab.page.locator('.key').count()) < 60);
    for (const screen of ['minions', 'collections/fleet']) {
      await tab.goTo(screen);
      await tab.waitForText(/50,0\d\d/u);
      await tab.row('node-0.example').waitFor();
      const nextPage = tab.page.waitForResponse(/\/minions\?.*cursor=/u);
      await tab.page.getByRole('listbox', { name: 'Minions' }).press('End');
      await nextPage;
      await press('/');
      await tab.page.keyboard.insertText('e-9999.');
      await tab.row('node-9999.example').waitFor();
    }
  });

  test('a revealed secret is hidden after 30 s, on navigation and in a background tab, and never reaches storage, a URL or a log', async () => {
    const { page } = tab;
    const { dir, auditLog, secrets } = world.stack;
    await page.clock.install();
    const hideTriggers = [
      () => page.clock.fastForward(30_000),
      () => tab.row('db_host').click(),
      () =>
        page.evaluate(
          "Object.defineProperty(document, 'hidden', { value: true }).dispatchEvent(new Event('visibilitychange'))",
        ),
    ];
    for (const trigger of hideTriggers) {
      await tab.goTo(`${SHOP_SCREEN}?key=db_password`);
      await tab.button('Reveal for 30 s').click();
      await tab.waitForText(SECRET);
      await trigger();
      assert.ok(!(await page.content()).includes(SECRET));
    }
    const { cookies, origins } = await page.context().storageState({ indexedDB: true });
    assert.deepEqual([cookies.map(({ httpOnly }) => httpOnly), origins], [[true], []]);
    assert.equal(await page.evaluate('sessionStorage.length'), 0);
    await waitFor(
      'the records',
      async () =>
        ((await get('/audit?kind=reveal&name=db_password&limit=3')).items as unknown[]).length === 3,
      LONG_WAIT,
    );
    const files = [
      auditLog,
      ...(await readdir(path.join(dir, 'logs'))).map((name) => path.join(dir, 'logs', name)),
    ];
    const logs = await Promise.all(files.map((file) => readFile(file, 'utf8')));
    const traces = [
      ...logs,
      ...cookies.map(({ value }) => value),
      ...tab.addresses.filter((address) => address !== link),
      await page.content(),
    ].join();
    for (const secret of [SECRET, secrets.adminToken, link.split('code=')[1] ?? ''])
      assert.ok(!traces.includes(secret));
  });
});
