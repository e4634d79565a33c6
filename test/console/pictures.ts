// `node test/console/pictures.ts DIR [SCENE…]` takes screenshots of the console in dark mode, in light mode and on a
// phone. The README shows minion-dark.png.
import path from 'node:path';
import { stackForTests, writeEstate } from '../support/stack.ts';
import { DESKTOP, launchBrowser, openTab, PHONE, settle } from './browser.ts';
import { addUser, fillStory, holdBackValue, MASTER, SHOP, writeHook } from './estate.ts';
import { scenesOf } from './scenes.ts';

const [dir = path.join('.colonnade', 'pictures'), ...wanted] = process.argv.slice(2);

await using world = await stackForTests({ exchangePort: 0 });
const pids = await fillStory(world);
await holdBackValue(world);
const scoped = await addUser(world, {
  sub: 'web-team',
  scoped_roles: [{ role: 'editor', tgt_types: ['root'], name_prefixes: ['web_'] }],
});
const { api } = await addUser(world, {
  sub: 'on-call',
  roles: ['editor', 'secret-reader'],
  expires_in_s: 40 * 86_400,
});
const write = writeEstate(api);
await writeHook(world, 'echo "no route to lb-2.example" >&2; exit 1');
await write.minion(MASTER, 'db-1.example', ['databases']);
const { pid } = await write.pillar(
  { tgt_type: 'collection', collection_id: 'databases' },
  'max_connections',
  200n,
);
await write.update(pid, 400n);
await api.call('POST', `/pillars/${pids.get('shops/db_password')}/reveal`);
await api.send('GET', '/tokens');

await using browser = await launchBrowser();
const tab = await openTab(browser, world.stack.api.url);
const { page } = tab;
await tab.signIn(world.stack.secrets.adminToken);
const open = (screen: string, text: string | RegExp) => async () => {
  await tab.go(screen);
  await tab.sees(text);
  await settle(page);
};
const scenes = {
  pillar: open(`pillars/${pids.get('shops/payment_host')}`, 'Get this value'),
  shops: open('collections/shops', 'payment_host'),
  tree: open(`${SHOP}?key=nginx`, 'timeout_s'),
  async move() {
    await tab.go(`pillars/${pids.get('shops/db_password')}`);
    await tab.button('Move').click();
    await tab.sees('It is in force on');
  },
  async rule() {
    await tab.go('collections/shops');
    await tab.button('Membership rule…').click();
    await page.getByRole('dialog').waitFor();
  },
  async override() {
    await tab.go(`${SHOP}?key=nginx`);
    await tab.button('Set here for shop-1.example').click();
    await tab.sees('timeout_s');
    await page.getByLabel('Value', { exact: true }).waitFor();
  },
  tokens: open('tokens', 'on-call'),
  proposals: open('proposals', 'No proposals yet'),
  generations: open('activity?show=generations', 'failed'),
  empty: open('collections/fleet', 'No pillars here'),
  async preview() {
    await tab.go(`${SHOP}?key=motd`);
    await tab.button('Change').click();
    await page.getByLabel('Value', { exact: true }).fill('Closed on Monday');
    await tab.button('Preview').click();
    await tab.sees('Would change');
  },
  ...scenesOf(tab, pids),
  async denied() {
    await tab.signIn(scoped.token, SHOP);
    await tab.sees('Your role does not cover');
  },
  async loading() {
    await page.route(/\/explain/u, () => {});
    await tab.signIn(world.stack.secrets.adminToken, SHOP);
    await page.getByLabel('Loading this minion').waitFor();
  },
  async cut() {
    await world.stack.api.kill('SIGKILL');
    await tab.go('minions');
    await tab.sees('does not answer');
    await tab.sees('Not live since');
  },
};
for (const [name, show] of Object.entries(scenes)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  await show();
  await page.mouse.move(0, 0);
  for (const look of ['light', 'dark', 'phone'] as const) {
    await page.emulateMedia({ colorScheme: look === 'dark' ? 'dark' : 'light' });
    await page.setViewportSize(look === 'phone' ? PHONE : DESKTOP);
    await page.screenshot({ path: path.join(dir, `${name}-${look}.png`) });
  }
  await page.setViewportSize(DESKTOP);
  await page.keyboard.press('Escape');
  if (name === 'preview') await tab.button('Discard').click();
  console.log(name, ...tab.faults.splice(0));
}
