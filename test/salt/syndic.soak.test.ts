import assert from 'node:assert/strict';
import { cp, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { killProcessGroup, type Salt, startSalt } from '@colonnade/test-support/salt';
import { scanFolderForSecrets } from '@colonnade/test-support/secret-leaks';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { findSaltSkipReason } from './full-stack.ts';

const WEB = 'web-1';
const SECRET = 'behind-the-syndic-7f3a';
const WAIT = { limitMs: 300_000, everyMs: 2000 };
const STATE = `{{ opts.root_dir }}/password:
  file.managed:
    - contents_pillar: db_password
    - show_changes: False
`;

const readConfig = async ({ dir }: Salt, role: 'master' | 'minion') =>
  JSON.parse(await readFile(path.join(dir, 'etc', role), 'utf8'));

async function restartWith(salt: Salt, settings: object): Promise<void> {
  const config = { ...(await readConfig(salt, 'master')), ...settings };
  await writeFile(path.join(salt.dir, 'etc', 'master'), JSON.stringify(config));
  await salt.restartMaster({ library: true });
}

/** salt-syndic reads a master's and a minion's configuration from one folder. Its ID and key come from the minion's. */
async function startSyndic(top: Salt, lower: Salt): Promise<Child> {
  const home = path.join(lower.dir, 'syndic');
  await cp(path.join(lower.dir, 'etc', 'master'), path.join(home, 'master'));
  const config = {
    ...(await readConfig(top, 'minion')),
    id: 'syndic',
    root_dir: lower.dir,
    pki_dir: path.join(home, 'pki'),
    cachedir: path.join(home, 'cache'),
    sock_dir: path.join(home, 's'),
    syndic_pidfile: path.join(home, 'pid'),
    syndic_log_file: path.join(home, 'log'),
  };
  await writeFile(path.join(home, 'minion'), JSON.stringify(config));
  return await startChild({
    command: path.join(path.dirname(lower.python), 'salt-syndic'),
    args: ['-c', home, '-l', 'warning'],
    logFile: path.join(lower.dir, 'syndic.out'),
  });
}

describe('a minion behind a syndic', { skip: await findSaltSkipReason(), timeout: 1_200_000 }, () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let top: Salt;
  let lower: Salt;
  let syndic: Child;
  let motd: string;

  const runFromTop = async (...args: string[]) => Object((await top.saltTo(WEB, ...args)).value)[WEB];
  /** A job that is sent before the syndic has connected is lost, and the CLI waits out its whole timeout. */
  const waitForMinion = () =>
    waitFor(
      'a ping through the syndic',
      async () => (await runFromTop('test.ping', '-t', '5')) === true,
      WAIT,
    );
  const findLeaks = async () => (await scanFolderForSecrets(top.dir, [SECRET])).leaks;
  const listMinions = async () => {
    const { value = null } = await world.api.call('GET', '/masters/m1/minions');
    return (toPlain(value) as { items: { id: string }[] }).items.map(({ id }) => id);
  };

  before(async () => {
    world = resources.use(await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' } }));
    const { redisUser, redisPassword, token } = await world.addMaster('m1');
    const sender = await world.api.call('POST', '/tokens', { sub: 'sender', inventories_of: 'm1' });
    const estate = createEstateWriter(world.api);
    motd = (await estate.pillar({ tgt_type: 'root' }, 'motd', 'first')).pid;
    await estate.pillar({ tgt_type: 'root' }, 'db_password', SECRET, true);
    top = resources.use(
      await startSalt({
        version: '3008',
        install: 'folder',
        minion: 'direct',
        secrets: {},
        colonnade: () => ({}),
        masterOptions: { order_masters: true, syndic_wait: 15, ext_pillar: [] },
        states: {},
      }),
    );
    lower = resources.use(
      await startSalt({
        version: '3008',
        install: 'folder',
        minion: WEB,
        secrets: { password: redisPassword, token, inventory: (sender.value as { token: string }).token },
        colonnade: (file) => ({
          master: 'm1',
          host: world.stack.redis.host,
          port: world.stack.redis.port,
          username: redisUser,
          password_file: file('password'),
          token_file: file('token'),
          bridge_key: world.stack.secrets.bridgeKey?.publicKey,
          api_url: world.stack.api.url,
          inventory_token_file: file('inventory'),
        }),
        masterOptions: {
          syndic_master: '127.0.0.1',
          syndic_master_port: (await readConfig(top, 'master')).ret_port,
          engines: [{ colonnade: {} }],
        },
        states: { 'password.sls': STATE },
      }),
    );
    syndic = await startSyndic(top, lower);
    resources.defer(() => killProcessGroup(syndic));
    await waitForMinion();
  });
  after(() => resources.disposeAsync());

  test('a state run from the top master delivers a secret, which that master does not store', async () => {
    const { code, text } = await top.saltTo(WEB, 'state.apply', 'password');
    assert.equal(code, 0, text);
    assert.equal(await readFile(path.join(lower.dir, 'password'), 'utf8'), `${SECRET}\n`);
    assert.deepEqual(await findLeaks(), []);
    assert.deepEqual(await listMinions(), [WEB]);
  });

  test('a change refreshes the minion', async () => {
    assert.equal(await runFromTop('pillar.raw', 'motd'), 'first');
    await createEstateWriter(world.api).update(motd, 'second');
    await waitFor('the refresh', async () => (await runFromTop('pillar.raw', 'motd')) === 'second', WAIT);
  });

  test("a returned secret reaches the top master's job cache, even from the lower master's own job", async () => {
    const job = ['pillar.item', 'db_password', ...lower.unmask];
    await lower.salt(...job);
    const isCached = async () => (await findLeaks()).some((leak) => leak.includes(`${WEB}/return.p`));
    await waitFor('the forwarded return', isCached, WAIT);
    assert.deepEqual(await runFromTop(...job), { db_password: SECRET });
  });

  test('a connected top master serves the syndic itself, but not the minion behind it', async () => {
    const { ext_pillar } = await readConfig(lower, 'master');
    await killProcessGroup(syndic);
    await restartWith(lower, { ext_pillar: [], engines: [] });
    await restartWith(top, { ext_pillar });
    syndic = await startSyndic(top, lower);
    await waitForMinion();
    assert.deepEqual(await runFromTop('pillar.items'), {});
    assert.ok((await listMinions()).includes('syndic'));
    assert.match((await findLeaks()).join('\n'), /pillar\/syndic\.p/u);
  });
});
