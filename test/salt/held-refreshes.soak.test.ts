import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Salt, startSalt } from '@colonnade/test-support/salt';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createSites, getSiteSecret } from './fleet/sites.ts';
import { findSaltSkipReason } from './full-stack.ts';

const WEB = 'web-1';
const TARGET = { tgt_type: 'minion', master: 'm1', minion_id: WEB };
const WAIT = { limitMs: 180_000, everyMs: 2000 };

describe('a real minion keeps the pillar for its grains', {
  skip: await findSaltSkipReason(),
  timeout: 1_200_000,
}, () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let salt: Salt;

  const readConfig = async () => JSON.parse(await readFile(path.join(salt.dir, 'etc', 'master'), 'utf8'));
  const setGrains = (text: string) => writeFile(path.join(salt.dir, 'etc', 'grains'), text);
  const readCachedPillar = async () =>
    ((await salt.salt('pillar.raw')).value as Record<string, Record<string, unknown>>)[WEB] ?? {};
  const waitForValue = (name: string, value: string) =>
    waitFor(`${name} to be ${value}`, async () => (await readCachedPillar())[name] === value, WAIT);
  const countInLog = async (text: string) =>
    (await readFile(path.join(salt.dir, 'master', 'log'), 'utf8')).split(text).length - 1;

  before(async () => {
    world = resources.use(await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' } }));
    const { redisUser, redisPassword, token } = await world.addMaster('m1');
    await createSites(world.api);
    const sender = await world.api.call('POST', '/tokens', { sub: 'sender', inventories_of: 'm1' });
    salt = resources.use(
      await startSalt({
        version: '3008',
        install: 'folder',
        minion: WEB,
        secrets: { password: redisPassword, token, inventory: (sender.value as { token: string }).token },
        colonnade: (file) => ({
          master: 'm1',
          port: world.stack.redis.port,
          username: redisUser,
          password_file: file('password'),
          token_file: file('token'),
          api_url: world.stack.api.url,
          inventory_token_file: file('inventory'),
          inventory_grains: ['site'],
          allow_pillar_cache: true,
        }),
        masterOptions: { engines: [{ colonnade: {} }] },
        states: {},
      }),
    );
    await setGrains('site: ber\n');
    await salt.salt('saltutil.refresh_pillar', 'wait=True');
    const outline = { '!ref': 'colonnade:grains:site' };
    await world.api.call('POST', '/pillars', { ...TARGET, name: 'site', outline });
    await waitForValue('site', 'ber');
  });
  after(() => resources.disposeAsync());

  test('show_pillar warns that it ignores a grain', async () => {
    const { text } = await salt.saltRun('pillar.show_pillar', WEB, 'site=ams');
    assert.match(text, /follows its stored inventory/u);
    assert.match(text, /"site": "ber"/u);
  });

  test("a masterless minion gets its site's secret", async () => {
    const { ext_pillar, module_dirs } = await readConfig();
    const home = path.join(salt.dir, 'alone');
    const own = { root_dir: home, id: 'alone', file_client: 'local', grains: { site: 'ams' } };
    await mkdir(home);
    const config = { ...own, enable_fqdns_grains: false, ext_pillar, module_dirs };
    await writeFile(path.join(home, 'minion'), JSON.stringify(config));
    const { value, text } = await salt.saltCall('-c', home, 'pillar.get', 'vpn', ...salt.unmask);
    assert.deepEqual(value, { local: getSiteSecret('ams') }, text);
  });

  test('a misspelled grain removes no pillar, and its correction is noticed', async () => {
    const earlier = await countInLog('no pillar for minion');
    await setGrains('stie: ber\n');
    await salt.saltCall('test.ping');
    await waitFor('two retries', async () => (await countInLog('no pillar for minion')) > earlier + 2, WAIT);
    const { site } = await readCachedPillar();
    await setGrains('site: par\n');
    assert.equal(site, 'ber');
    await waitForValue('site', 'par');
  });

  test("a retry clears the error in Salt's pillar cache", async () => {
    const { site } = await readCachedPillar();
    const config = { ...(await readConfig()), pillar_cache: true };
    await writeFile(path.join(salt.dir, 'etc', 'master'), JSON.stringify(config));
    await salt.restartMaster({ library: true });
    await waitFor('the minion', async () => (await salt.salt('test.ping')).code === 0, WAIT);
    const [merger] = world.stack.mergers;
    await merger?.kill('SIGTERM');
    await salt.salt('saltutil.refresh_pillar', 'wait=True');
    assert.ok((await readCachedPillar())._errors);
    await merger?.restart();
    await waitForValue('site', String(site));
    const cwd = path.join(salt.dir, 'master', 'cache');
    await waitFor('the mark to go', () => globSync('colonnade-marks/*.json', { cwd }).length === 0, WAIT);
  });
});
