import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startSalt } from '@colonnade/test-support/salt';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { findSaltSkipReason } from '../salt/full-stack.ts';
import { browserSkipReason, launchBrowser, openTab, waitUntilLoaded } from './browser.ts';
import { getEditorField, readEditorText } from './editor.ts';
import { MASTER } from './estate.ts';
import { createKeyboard } from './keyboard.ts';

const MINION = 'web-1';
const skip = browserSkipReason || (await findSaltSkipReason());

test('the keyboard alone gives a real minion a collection, a secret field and an override, and undoes it', {
  skip,
  timeout: 900_000,
}, async () => {
  await using world = await startTestStack();
  const { redis, secrets, api } = world.stack;
  const { redisUser, redisPassword, token } = await world.addMaster(MASTER);
  await createEstateWriter(world.api).minion(MASTER, MINION, []);
  await using salt = await startSalt({
    version: '3008',
    install: 'folder',
    minion: MINION,
    secrets: { password: redisPassword, token },
    colonnade: (file) => ({
      master: MASTER,
      host: redis.host,
      port: redis.port,
      username: redisUser,
      password_file: file('password'),
      token_file: file('token'),
      bridge_key: secrets.bridgeKey?.publicKey,
    }),
    states: {},
  });
  const fetchMinionPillar = async () => {
    const { value, code, text } = await salt.salt('pillar.items', ...salt.unmask);
    assert.equal(code, 0, text);
    return (value as Record<string, Record<string, unknown>>)[MINION];
  };
  await using browser = await launchBrowser();
  const tab = await openTab(browser, api.url);
  const { page } = tab;
  const { activate, enter, press, tabTo, type } = createKeyboard(() => tab);

  await page.goto(`${api.url}/console/`);
  await tabTo(page.getByLabel('API token'));
  await type(secrets.adminToken);
  await press('Enter');
  await waitUntilLoaded(page);
  await page.keyboard.type('gc');
  await activate('New collection');
  await type('web');
  await press('Enter');
  await page.waitForURL(/collections\/web$/u);

  await activate('Add a minion');
  await type(MINION);
  await press('Enter');
  await activate('Add');
  await tab.row(MINION).waitFor();
  assert.equal((await fetchMinionPillar())?.db, undefined);

  await activate('New pillar');
  await enter('Name', 'db');
  await tabTo(getEditorField(page));
  await type('host: db-1\npassword: !secret hunter2\nport: 5432');
  await activate('Save for 1 minion');
  await tab.waitForText('db was created for web');
  const shared = { host: 'db-1', password: 'hunter2', port: 5432 };
  assert.deepEqual((await fetchMinionPillar())?.db, shared);

  await press('Control+k');
  await type(MINION);
  await press('Enter');
  await activate(`Set here for ${MINION}`);
  await tabTo(getEditorField(page));
  assert.match(await readEditorText(page), /port: 5432\n?$/u);
  await press('Control+End');
  if ((await readEditorText(page)).endsWith('\n')) await press('Backspace');
  for (const _ of '5432') await press('Backspace');
  await type('6432');
  await activate(/^Save for/u);
  await tab.waitForText(`db was created for ${MINION}`);
  // The message stays open while it has the focus.
  await tabTo(tab.button('Undo'));
  assert.deepEqual((await fetchMinionPillar())?.db, { ...shared, port: 6432 });

  await press('Enter');
  await tab.waitForText('Undone');
  assert.deepEqual((await fetchMinionPillar())?.db, shared);
  assert.deepEqual(tab.problems, []);
});
