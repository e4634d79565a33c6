import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  registerMaster,
  startStack,
} from '@colonnade/embedded';
import {
  createFaultyHost,
  type FaultyHost,
  waitUntilBackInService,
  waitUntilOutOfService,
} from '@colonnade/test-support/faulty-host';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

const LONG_WAIT = { limitMs: 60_000, everyMs: 500 };

test('a merger on a half-broken host', { skip: await skipWithout('nats', 'redis') }, async (t) => {
  await using resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('half-broken')).path;
  let faultyHost: FaultyHost | undefined;
  const stack = await startStack({
    dir,
    report() {},
    mergers: 2,
    async env({ name, index, nats }) {
      if (index !== 1) return { HOST_NAME: name === 'pillar-merger' ? 'b' : 'c' };
      faultyHost ??= resources.use(await createFaultyHost(dir, { nats: [nats.port] }));
      return faultyHost.env;
    },
  });
  resources.use(stack);
  const host = faultyHost;
  const [faulty, healthy] = stack.mergers;
  assert.ok(host && faulty && healthy && stack.secrets.bridgeKey);
  const credentials = await registerMaster(
    createApiClient(stack.api.url, stack.secrets.adminToken),
    'm1',
    [],
  );
  await createMasterRedisUser(stack.redis, credentials);
  const { redisUser: username, redisPassword: password, master, token } = credentials;
  const login = { host: '127.0.0.1', port: stack.redis.port, username, password, master, token };
  const bridge = resources.use(connectBridge({ ...login, bridgeKey: stack.secrets.bridgeKey.publicKey }));
  const requestPillar = async () => {
    const reply = await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' });
    return reply.ok ? 'ok' : `${reply.error.code}: ${reply.error.message}`;
  };
  /** Redis serves its waiting readers in turn, so a merger that still reads gets some of these requests. */
  const waitUntilAllSucceed = () =>
    waitFor(
      'twenty pillars in a row',
      async () => {
        for (let count = 0; count < 20; count += 1) assert.equal(await requestPillar(), 'ok');
        return true;
      },
      LONG_WAIT,
    );
  await waitUntilAllSucceed();

  await t.test('leaves the requests to the other while it cannot reach NATS, and then returns', async () => {
    const [link] = host.getLinksTo('nats');
    link?.cut();
    using _healed = { [Symbol.dispose]: () => link?.heal() };
    await waitUntilAllSucceed();
    assert.match(await waitUntilOutOfService(faulty), /nats/u);
    link?.heal();
    await waitUntilBackInService(faulty);
  });

  await t.test('leaves them to the other while its clock is wrong', async () => {
    await host.setClockAhead(360_000);
    assert.match(await waitUntilOutOfService(faulty), /clock is 3[56]\d s ahead of most other hosts/u);
    await waitUntilAllSucceed();
    assert.equal((await fetch(`${healthy.url}/readyz`)).status, 200);
  });

  await t.test('takes them again when the other is gone, so that the master learns the cause', async () => {
    await healthy.kill('SIGKILL');
    assert.match(await requestPillar(), /^expired: .*synchronize the clocks/u);
  });
});
