import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectBus } from '@colonnade/bus';
import { buildGapEvent, type ExposedSecret } from '@colonnade/contracts';
import { publish } from '@colonnade/test-support/audit/sink';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';

test('exposure lists the six of 19 secrets that a host was sent, and all 19 after a gap', async () => {
  await using world = await startTestStack({ env: { REQUEST_BUDGET_MS: '30000' } });
  const { api, secrets, dir, nats } = world.stack;
  const env = { COLONNADE_URL: api.url, COLONNADE_TOKEN: secrets.adminToken, XDG_CONFIG_HOME: dir };
  const colonnade = (command: string) => runInProcess(command.split(' '), { cwd: dir, env });
  const bridge = world.bridge(await world.addMaster('salt', ['stage']));
  for (const id of ['web', 'db']) await createEstateWriter(world.api).minion('salt', id, []);
  const shared = Array.from({ length: 17 }, (_, i) => `app/key${i}`);
  for (const name of [...shared, 'pay/key', 'pay/key;env=stage']) {
    const pillar = { tgt_type: 'root', name: `colonnade_secret/${name}`, outline: { '!secret': name } };
    await world.api.call('POST', '/pillars', fromPlain({ ...pillar, hidden: true }));
  }
  const lookUp = (minionId: string, secret: string, others: string[]) => {
    const expectedSecrets = others.map((name) => ({ name, env: 'stage' }));
    const request = { minionId, pillarenv: 'auto', secret, saltenv: 'stage', expectedSecrets };
    return waitFor('a lookup', async () => (await bridge.requestPillar(request)).ok, { limitMs: 60_000 });
  };
  await lookUp('web', 'app/key0', [...shared.slice(1, 5), 'missing', 'pay/key']);
  await lookUp('db', 'app/key9', []);

  const waitForExposure = (count: number) =>
    waitFor(
      `${count} exposed secrets`,
      async () => {
        const { items }: { items: ExposedSecret[] } = JSON.parse(
          (await colonnade('exposure --minion salt/web --json')).stdout,
        );
        assert.equal(items.length, count);
        return items.map(({ name, why }) => `${name} ${why}`).sort();
      },
      { limitMs: 60_000 },
    );
  assert.deepEqual(
    await waitForExposure(6),
    [...shared.slice(0, 5), 'pay/key;env=stage'].map((name) => `colonnade_secret/${name} scope,looked-up`),
  );
  assert.match((await colonnade('exposure --minion salt/web')).stderr, /Not listed: 13 lookup secrets/u);
  const search = await colonnade('audit list --resource minions/secret --name pay/key --json');
  assert.deepEqual(
    JSON.parse(search.stdout).items.map((entry: { name: string; secrets: object[] }) => [
      entry.name,
      entry.secrets.length,
    ]),
    [['web', 6]],
  );

  const logger = { info() {}, warn() {}, error() {} };
  const login = { servers: nats.url, nkeySeed: secrets.busNkeys['pillar-api'].seed, name: 'test', logger };
  await using bus = await connectBus({ ...login, user: 'pillar-api' });
  const gap = { backend: 'file', reason: 'lost_from_stream', from: 1, to: 1, count: 1 } as const;
  await publish(bus, buildGapEvent(gap, 'stream', new Date().toISOString().replace('Z', '000Z')));
  await waitForExposure(19);
  const { stderr } = await colonnade('exposure --minion salt/web');
  assert.match(stderr, /may lack some lookups/u);
  assert.doesNotMatch(stderr, /Not listed/u);
});
