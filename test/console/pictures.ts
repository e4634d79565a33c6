// `node test/console/pictures.ts DIR [SCENE…]`: the console in dark, in light and on a phone. The README shows minion-dark.png.
import path from 'node:path';
import { stackForTests, writeEstate } from '../support/stack.ts';
import { DESKTOP, launchBrowser, openTab, PHONE } from './browser.ts';
import { addUser, fillStory, holdBackValue, MASTER, writeHook } from './estate.ts';
import { scenesOf } from './scenes.ts';

const [dir = path.join('.colonnade', 'pictures'), ...wanted] = process.argv.slice(2);

await using world = await stackForTests({ exchangePort: 0 });
const pids = await fillStory(world);
await holdBackValue(world);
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
for (const [name, show] of Object.entries(scenesOf(tab, pids))) {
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
  console.log(name, ...tab.faults.splice(0));
}
