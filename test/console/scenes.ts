import { type ConsoleTab, waitUntilLoaded } from './browser.ts';
import { readEditorText } from './editor.ts';
import { DESK_SCREEN, SHOP_SCREEN, VAULT_SCREEN } from './estate.ts';

/** Every screen of the `fillShopEstate` estate after `holdBackValue`, for screenshots and accessibility checks. */
export function createScenes({ page, goTo, button, waitForText }: ConsoleTab, pids: Map<string, string>) {
  const open = async (screen: string, text: string | RegExp) => {
    await goTo(screen);
    await waitForText(text);
    await waitUntilLoaded(page);
  };
  return {
    overview: () => open('overview', 'created'),
    minion: () => open(SHOP_SCREEN, 'As before').then(() => page.locator('.history li').first().waitFor()),
    past: () =>
      open(`${SHOP_SCREEN}?at=${new Date(Date.now() - 6 * 3_600_000).toISOString()}`, 'Differs from now'),
    async 'put-back'() {
      await goTo(`${SHOP_SCREEN}?key=payment_host`);
      await button(/^Put back/u).click();
      await waitForText('Save for 24 minions');
    },
    async edit() {
      await goTo(`pillars/${pids.get('shops/nginx')}`);
      await button('Change').click();
      const field = page.getByLabel('Value', { exact: true });
      await field.fill((await readEditorText(page)).replace('16', '32'));
      await waitForText('Get this value');
    },
    policies: () => open(`${DESK_SCREEN}?show=policies`, /Legal notice.*Discarded/u),
    definitions: () => open(`${DESK_SCREEN}?q=l&key=directive/legal`, 'Policy definitions'),
    waiting: () => open(VAULT_SCREEN, 'not accepted yet'),
    minions: () => open('minions', 'on 2 masters'),
    collections: () => open('collections/offices', 'Policy definitions'),
    activity: () => open('activity', 'created'),
    health: () => open('health', 'Last version'),
    async search() {
      await open('pillars/unknown', 'Could not find');
      await page.keyboard.press('Control+k');
      await page.getByRole('combobox', { name: 'Search' }).fill('d');
      await waitForText('db_host');
    },
    async account() {
      await open('pillars/unknown', 'Could not find');
      await button(/^Account/u).click();
    },
    /** This scene must come last because it signs out. */
    async 'sign-in'() {
      await button(/^Account/u).click();
      await button('Sign out').click();
      const discard = button('Discard and sign out');
      await discard.or(page.getByLabel('API token')).waitFor();
      if (await discard.isVisible()) await discard.click();
      await waitForText('API token');
    },
  };
}
