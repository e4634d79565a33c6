import assert from 'node:assert/strict';
import type { Salt } from '@colonnade/test-support/salt';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createLookupSecret } from '../salt/lookup-secrets.ts';
import { launchBrowser, openTab } from './browser.ts';

/** A pillar tree that looks up the secret `mail`. */
export const LOOKUP_TREE = {
  'top.sls': "base:\n  '*': [mail]\n",
  'mail.sls': "mail_key: {{ salt['colonnade.secret']('mail') | yaml_encode }}\n",
};

/** Creates the secret of `LOOKUP_TREE`, and a minion that never asks for it. Returns the secret's pid. */
export async function prepareLookup(world: TestStack, master: string): Promise<string> {
  await createEstateWriter(world.api).minion(master, 'silent', []);
  return (await createLookupSecret(world.api, 'mail', { '!secret': 'mail-password' })).pid;
}

/** Checks that a secret's page shows the lookup that a real master made for its minion. */
export async function checkLookupInConsole(world: TestStack, salt: Salt, pid: string): Promise<void> {
  await waitFor(
    'the record of use',
    async () => {
      const { value } = await world.api.call('GET', `/pillars/${pid}/reach`);
      return (value as { lookup: { minions: string[] } }).lookup.minions.length > 0;
    },
    { limitMs: 60_000 },
  );
  await using browser = await launchBrowser();
  const tab = await openTab(browser, world.stack.api.url);
  await tab.signIn(world.stack.secrets.adminToken, `pillars/${pid}`);
  await tab.waitForText('used by 1 of');
  await tab.page.locator('.version').getByRole('link', { name: salt.minion, exact: true }).waitFor();

  await tab.button('Search the audit log').click();
  await tab.button('Search again').waitFor();
  const readList = (name: string) => tab.page.getByRole('region', { name, exact: true }).innerText();
  assert.match(await readList('Got it'), new RegExp(`/${salt.minion}\\s+looked it up`, 'u'));
  assert.match(await readList('Could have got it'), /\/silent\s+had its scope/u);
  assert.doesNotMatch(await tab.page.content(), /mail-password/u);
  assert.deepEqual(tab.problems, []);
}
