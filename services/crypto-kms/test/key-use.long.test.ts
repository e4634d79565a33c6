import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { kmsListKeys, kmsSeal, rootTarget } from '@colonnade/contracts';
import { KEY_USES_PER_COUNTER_BYTE, MAX_KEY_USES } from '@colonnade/keyring';
import { waitFor } from '@colonnade/test-support/wait-for';
import { call, prepareKms } from './support.ts';

const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = rootTarget;
const context = { tgt_type, tgt_id, pillarenv, name: 'x' };
/**
 * Just above the size of the first block of uses that a replica claims, so that only the second block triggers the
 * warning.
 */
const WARN_AT = KEY_USES_PER_COUNTER_BYTE + 1;
const BATCH = 100;

test('warns about a heavily used key well before its limit, and exposes the count as a metric', async () => {
  await using kms = await prepareKms();
  const { url } = await kms.start({
    KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'),
    KMS_KEY_PREPUBLISH_S: '1',
    KMS_KEY_WARN_ENCRYPTIONS: String(WARN_AT),
  });
  const api = await kms.bus.connectAs('pillar-api');
  const items = Array.from({ length: BATCH }, () => ({ context, value: 1 }));
  const seal = () => api.request(kmsSeal, { items }, call());
  const readGauge = async () => {
    const text = await (await fetch(`${url}/metrics`)).text();
    return Number(/^colonnade_kms_key_encryptions\{.*kid="core-kek-v1".*\} (\d+)$/mu.exec(text)?.[1]);
  };
  const listWarnings = () =>
    kms.logLines
      .map((line) => JSON.parse(line) as { level: string; msg: string; kid: string; limit: number })
      .filter(({ msg }) => msg.includes('approaching its encryption limit'));

  await seal();
  await waitFor(
    'the first block in the metric',
    async () => (await readGauge()) === KEY_USES_PER_COUNTER_BYTE,
  );
  assert.deepEqual(listWarnings(), []);
  for (let done = BATCH; done <= KEY_USES_PER_COUNTER_BYTE; done += BATCH) await seal();
  await waitFor(
    'the second block in the metric',
    async () => (await readGauge()) === 2 * KEY_USES_PER_COUNTER_BYTE,
  );
  const [warning] = await waitFor('the warning', () =>
    listWarnings().length > 0 ? listWarnings() : undefined,
  );
  assert.deepEqual(
    [warning?.level, warning?.kid, warning?.limit, MAX_KEY_USES],
    ['warn', 'core-kek-v1', 2 ** 32, 2 ** 32],
  );
  // The key list reports the same count.
  const { keys } = await api.request(kmsListKeys, {}, call());
  const pillars = keys.find(({ name }) => name === 'pillars');
  assert.equal(pillars?.versions[0]?.encryptions, 2 * KEY_USES_PER_COUNTER_BYTE);
  assert.equal(listWarnings().length, 1);
});
