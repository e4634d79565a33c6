// `node test/console/pictures.ts DIR [SCENE…]` takes screenshots of the console on a laptop and on a phone, in
// light and dark mode. The manual shows minion-dark.png, and diagram.png as system.png. The rotation needs root.
import path from 'node:path';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { DESKTOP, launchBrowser, openTab, PHONE, waitUntilLoaded } from './browser.ts';
import { addUser, fillShopEstate, holdBackValue, MASTER, SHOP_SCREEN, writeHook } from './estate.ts';
import { createScenes } from './scenes.ts';
import { startTestSystem } from './test-system.ts';

const LAPTOP = { width: 1366, height: 768 };
const HIDDEN_HEIGHT_SCRIPT =
  "document.querySelector('main').scrollHeight - document.querySelector('main').clientHeight";
const VARIANTS = [
  ['light', 'light', LAPTOP],
  ['dark', 'dark', LAPTOP],
  ['phone', 'light', PHONE],
  ['phone-dark', 'dark', PHONE],
] as const;

const [dir = path.join('.colonnade', 'pictures'), ...selectedScenes] = process.argv.slice(2);

await using system = await startTestSystem();
const { world } = system;
await using browser = await launchBrowser();
const tab = await openTab(browser, world.stack.api.url);
const { page } = tab;
await tab.signIn(world.stack.secrets.adminToken);
const open = (screen: string, text: string | RegExp) => async () => {
  await tab.goTo(screen);
  await tab.waitForText(text);
  await waitUntilLoaded(page);
};
await takeScreenshots({ 'empty-overview': open('overview', 'Get started') });

const pids = await fillShopEstate(world);
const scoped = await addUser(world, {
  sub: 'web-team',
  scoped_roles: [{ role: 'editor', tgt_types: ['root'], name_prefixes: ['web_'] }],
});
const { api } = await addUser(world, {
  sub: 'on-call',
  roles: ['editor', 'secret-reader'],
  expires_in_s: 40 * 86_400,
});
const write = createEstateWriter(api);
const { pid } = await write.pillar(
  { tgt_type: 'collection', collection_id: 'databases' },
  'max_connections',
  200n,
);
await write.update(pid, 400n);
await api.call('POST', `/pillars/${pids.get('shops/db_password')}/reveal`);
await api.send('GET', '/tokens');

const bridge = world.bridge(await world.addMaster('salt-north'));
const scenes = {
  tasks: open('system/tasks', 'Running'),
  async task() {
    await tab.goTo('system/tasks');
    await page.getByRole('link', { name: 'deploy' }).first().click();
    await tab.waitForText('Pillarenv');
  },
  events: open('system/events', 'shop:order.*'),
  'dead-letters': open('system/events/billing', 'order-1042'),
  async 'dead-letter'() {
    await tab.goTo('system/events/billing');
    await tab.button('order-1042').click();
  },
  publisher: open('system/events/shop', 'is not declared'),
  async hooks() {
    await open('system/generations', 'got a warning from')();
    await tab.button('Details').first().click();
    await waitUntilLoaded(page);
  },
  audit: open('system/audit', 'Last error'),
  certificates: open('system/certificates', 'Rotates certificates'),
  masters: open('system/masters', 'salt-north'),
  nats: open('system/nats', 'Readers'),
  store: open('system/api', 'Holds the estate'),
  trouble: open('system', 'Urgent problem'),
  pillar: open(`pillars/${pids.get('shops/payment_host')}`, 'Get this value'),
  shops: open('collections/shops', 'payment_host'),
  tree: open(`${SHOP_SCREEN}?key=nginx`, 'timeout_s'),
  async move() {
    await tab.goTo(`pillars/${pids.get('shops/db_password')}`);
    await tab.button('Move').click();
    await tab.waitForText('It is in force on');
  },
  async rule() {
    await tab.goTo('collections/shops');
    await tab.button('Membership rule…').click();
    await page.getByRole('dialog').waitFor();
  },
  async override() {
    await tab.goTo(`${SHOP_SCREEN}?key=nginx`);
    await tab.button('Set here for shop-1.example').click();
    await tab.waitForText('timeout_s');
    await page.getByLabel('Value', { exact: true }).waitFor();
  },
  tokens: open('tokens', 'on-call'),
  proposals: open('proposals', 'No proposals yet'),
  generations: open('activity?show=generations', 'failed'),
  empty: open('collections/fleet', 'No pillars here'),
  async preview() {
    await tab.goTo(`${SHOP_SCREEN}?key=motd`);
    await tab.button('Change').click();
    await page.getByLabel('Value', { exact: true }).fill('Closed on Monday');
    await tab.button('Preview').click();
    await tab.waitForText('Would change');
  },
  ...createScenes(tab, pids),
  async denied() {
    await tab.signIn(scoped.token, SHOP_SCREEN);
    await tab.waitForText('Your role does not cover');
  },
  async loading() {
    await page.route(/\/explain/u, () => {});
    await tab.signIn(world.stack.secrets.adminToken, SHOP_SCREEN);
    await page.getByLabel('Loading this minion').waitFor();
  },
  async cut() {
    await world.stack.api.kill('SIGKILL');
    await tab.goTo('minions');
    await tab.waitForText('does not answer');
    await tab.waitForText('Not live since');
  },
};

await takeScreenshots({
  fresh: open('system', 'Not running'),
  'fresh-certificates': open('system/certificates', '--kubeconfig'),
});
await system.addTasks();
const canRotate = !(await skipWithoutKube()) && !skipWithoutNodes();
if (canRotate) await system.beginRotation();
await takeScreenshots({
  async system() {
    await open('system', canRotate ? 'rotation in progress' : 'Not running')();
    for (let i = 0; i < 20; i++)
      await bridge.requestPillar({ minionId: `edge-${i}.example`, pillarenv: 'auto' });
    await page.locator('.from-masters.moving').waitFor();
    await tab.waitForText('Last pillar');
    await page.emulateMedia({ colorScheme: 'dark' });
    await page.setViewportSize({ ...LAPTOP, width: 1200 });
    await page.locator('.diagram').screenshot({ path: path.join(dir, 'diagram.png') });
  },
});

await holdBackValue(world);
await writeHook(world, 'echo "no route to lb-2.example" >&2; exit 1');
await writeHook(world, 'echo "the CMDB is slow today" >&2; exit 40', 'policy-generation-started/10-cmdb');
await write.minion(MASTER, 'db-1.example', ['databases']);
const shop = await system.addDeadLetters(['order-1041', 'order-1042']);
await shop.call('POST /events', { id: 'order-1043', type: 'order.payed' });
await system.sendFromCluster([['admin', 'update', 'ingresstlses', 'common-tls']]);
system.receiver.audit = 503;
await takeScreenshots(scenes);

async function takeScreenshots(sceneGroup: Record<string, () => Promise<unknown>>): Promise<void> {
  for (const [name, show] of Object.entries(sceneGroup)) {
    if (selectedScenes.length > 0 && !selectedScenes.includes(name)) continue;
    await show();
    await page.mouse.move(0, 0);
    for (const [variant, colorScheme, size] of VARIANTS) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(size);
      const hiddenPx = await page.evaluate<number>(HIDDEN_HEIGHT_SCRIPT);
      await page.setViewportSize({ ...size, height: size.height + hiddenPx });
      await page.screenshot({ path: path.join(dir, `${name}-${variant}.png`) });
    }
    await page.setViewportSize(DESKTOP);
    await page.keyboard.press('Escape');
    if (name === 'preview') await tab.button('Discard').click();
    console.log(name, ...tab.problems.splice(0));
  }
}
