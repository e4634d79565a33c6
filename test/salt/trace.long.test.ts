import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Salt, startSalt } from '@colonnade/test-support/salt';
import { soakTest } from '@colonnade/test-support/soak-test';
import { startSpanCollector } from '@colonnade/test-support/span-collector';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { browserSkipReason } from '../console/browser.ts';
import { checkLookupInConsole, LOOKUP_TREE, prepareLookup } from '../console/salt-lookups.ts';
import { findSaltSkipReason } from './full-stack.ts';
import { checkSync, checkSyncWithoutMaster } from './sync.ts';

const skip = await findSaltSkipReason();

test('a Salt compile and its audit record belong to the same trace', { skip }, (t) =>
  checkTrace(t, (salt) => salt.restartMaster({ library: true }).then(() => checkPassword(salt))),
);

soakTest('modules in module_dirs survive a sync', async (t) => {
  if (skip) return t.skip(skip);
  await checkTrace(t, async (salt) => {
    await checkSync(salt, () => checkPassword(salt));
    await checkSyncWithoutMaster(salt);
  });
});

async function checkPassword(salt: Salt): Promise<void> {
  assert.match((await salt.saltCall('pillar.get', 'password', 'unmask=True')).text, /s3cret/u);
}

/** @param restartAndCompile restarts the master, which turns tracing on, and then asks for a pillar */
async function checkTrace(t: TestContext, restartAndCompile: (salt: Salt) => Promise<void>): Promise<void> {
  using collector = await startSpanCollector();
  await using world = await startTestStack({ env: collector.env });
  const { redis, auditLog } = world.stack;
  const { redisUser, redisPassword, token } = await world.addMaster('m1');
  await createEstateWriter(world.api).pillar({ tgt_type: 'root' }, 'password', 's3cret', true);
  const lookupPid = await prepareLookup(world, 'm1');
  await using salt = await startSalt({
    version: '3008',
    install: 'folder',
    minion: 'web',
    states: {},
    pillars: LOOKUP_TREE,
    secrets: { token, password: redisPassword },
    colonnade: (file) => ({
      master: 'm1',
      host: redis.host,
      port: redis.port,
      username: redisUser,
      password_file: file('password'),
      token_file: file('token'),
      bridge_key: world.stack.secrets.bridgeKey?.publicKey,
    }),
  });
  const folder = path.join(salt.dir, 'etc', 'master.d');
  const tracing = { enabled: true, endpoint: `${collector.env.OTEL_EXPORTER_OTLP_ENDPOINT}/v1/traces` };
  await mkdir(folder, { recursive: true });
  await writeFile(path.join(folder, 'tracing.conf'), JSON.stringify({ tracing }));
  await restartAndCompile(salt);

  // Salt sends protobuf, which encodes a span ID as raw bytes.
  const isSaltSpan = (spanId?: string) =>
    spanId !== undefined && Buffer.concat(collector.bodies).includes(spanId, 0, 'hex');
  const { traceId } = await waitFor(
    'a merge below a span of Salt',
    async () =>
      collector.spans.find(
        ({ name, parentSpanId }) => name === 'pillar-merger: merge' && isSaltSpan(parentSpanId),
      ),
    { limitMs: 60_000 },
  );
  await collector.waitForSpan(traceId, /^pillar-merger: merge > .*crypto-kms: audit record$/u);
  await waitFor('its record', async () => (await readFile(auditLog, 'utf8')).includes(traceId));

  // This is here because starting another master would take far longer than the check.
  await t.test("a secret's page shows the master's lookups", { skip: browserSkipReason }, () =>
    checkLookupInConsole(world, salt, lookupPid),
  );
}
