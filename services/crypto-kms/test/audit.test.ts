import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  AUDIT_STREAM,
  deriveGrantKey,
  encodeTree,
  kmsDecryptForMerger,
  kmsIssueMasterToken,
  kmsRegisterGrantKey,
  kmsRevealSecret,
  kmsRevokeIdentity,
  kmsSeal,
  rootTarget,
  zEnc,
} from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Value } from '@colonnade/value';
import {
  assertRejectsWithCode,
  call as callWithin,
  makeApiToken,
  type PreparedKms,
  prepareKms,
} from './support.ts';

const BUFFER = 3;
/** With no stream, the service retries a record for several seconds before it refuses. */
const call = (budgetMs = 20_000) => callWithin(budgetMs);

let kms: PreparedKms;
let url: string;
let api: Bus;
let merger: Bus;
let token: string;
let jti: string;
let enc: Value;

const context = {
  tgt_type: rootTarget.tgtType,
  tgt_id: rootTarget.tgtId,
  pillarenv: rootTarget.pillarenv,
  name: 'x',
};
const reveal = async () =>
  api.request(kmsRevealSecret, await kms.withAdminGrant(kmsRevealSecret, { context, enc }), call());
const merge = async (budgetMs: number) =>
  merger.request(
    kmsDecryptForMerger,
    { token, master: 'm1', minion_id: 'web1', items: [{ context, enc }] },
    call(budgetMs),
  );
const countMerges = async () =>
  (await kms.readAuditRecords()).filter((record) => record.verb === 'open').length;

before(async () => {
  kms = await prepareKms();
  ({ url } = await kms.start({ KMS_AUDIT_BUFFER: String(BUFFER) }));
  api = await kms.bus.connectAs('pillar-api');
  merger = await kms.bus.connectAs('pillar-merger');
  const request = await kms.withAdminGrant(kmsIssueMasterToken, { master: 'm1', lifetime_s: 600 });
  ({ token, jti } = await api.request(kmsIssueMasterToken, request, call()));
  const { items } = await api.request(kmsSeal, { items: [{ context, value: 'v' }] }, call());
  assert.ok(items[0]?.ok);
  enc = encodeTree(zEnc, items[0].result);
});
after(() => kms[Symbol.asyncDispose]());

async function removeStream(): Promise<void> {
  const observer = await kms.bus.connectObserver();
  await waitFor('no record under way', async () => (await countPending()) === 0);
  await observer.request(`$JS.API.STREAM.DELETE.${AUDIT_STREAM}`);
  await observer.close();
}

async function restoreStream(): Promise<void> {
  const provisioner = await kms.bus.connectAs('provisioner');
  await provisioner.provisionStreams({
    maxEventsBytes: 16 * 1024 * 1024,
    maxAuditBytes: 16 * 1024 * 1024,
    replicas: 1,
  });
}

async function countPending(): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^colonnade_kms_audit_pending\S* (\d+)$/mu.exec(metrics)?.[1]);
}

test('does nothing that needs an audit record while records cannot be stored', async () => {
  await removeStream();
  await assertRejectsWithCode(reveal(), 'bus_unavailable');
  await assertRejectsWithCode(
    kms
      .withAdminGrant(kmsIssueMasterToken, { master: 'm1', lifetime_s: 60 })
      .then((request) => api.request(kmsIssueMasterToken, request, call())),
    'bus_unavailable',
  );
  const reader = makeApiToken();
  const put = {
    token_id: reader.id,
    sub: 'eve',
    rights: ['reveal' as const],
    grant_key_hex: deriveGrantKey(reader.token).toString('hex'),
    expires_at_ms: null,
  };
  await assertRejectsWithCode(
    api.request(kmsRegisterGrantKey, await kms.withAdminGrant(kmsRegisterGrantKey, put), call()),
    'bus_unavailable',
  );
  assert.equal((await readdir(path.join(kms.stateDir, 'readers'))).length, 1);
  await assertRejectsWithCode(
    api.request(kmsRevokeIdentity, await kms.withAdminGrant(kmsRevokeIdentity, { jti }), call()),
    'bus_unavailable',
  );
  assert.deepEqual(await readdir(path.join(kms.stateDir, 'revoked')), []);
  // Even a refusal needs a record.
  await assertRejectsWithCode(
    merger.request(
      kmsDecryptForMerger,
      { token: 'x', master: 'm1', minion_id: 'a', items: [{ context, enc }] },
      call(),
    ),
    'bus_unavailable',
  );
  await restoreStream();
  assert.equal((await reveal()).value, 'v');
});

test('merges continue while their records fit in the buffer, and every record is eventually stored', async () => {
  await removeStream();
  let answeredCount = 0;
  let refusedCount = 0;
  const countRefusals = () => kms.logLines.filter((line) => line.includes('request refused')).length;
  const refusalsBefore = countRefusals();
  // The publishers hold a few records in addition to the buffer.
  for (let i = 0; i < 60 && refusedCount < 3; i += 1) {
    // After the first refusal the buffer is known to be full, so a short timeout is safe.
    await merge(refusedCount === 0 ? 5000 : 300).then(
      () => (answeredCount += 1),
      (error: { code: string }) => {
        assert.ok(['overloaded', 'unavailable'].includes(error.code), error.code);
        refusedCount += 1;
      },
    );
  }
  assert.equal(refusedCount, 3);
  await waitFor('the service to give them up too', () => countRefusals() >= refusalsBefore + 3);
  assert.ok(answeredCount >= BUFFER, `${answeredCount}`);
  await restoreStream();
  await waitFor('all records', async () => (await countPending()) === 0);
  assert.equal(await countMerges(), answeredCount);
  await merge(5000);
});

test('flushes its queued records on shutdown', async () => {
  const service = await kms.start();
  await waitFor('no record under way', async () => (await countPending()) === 0);
  const before = await countMerges();
  await Promise.all(Array.from({ length: 50 }, () => merge(5000)));
  await service[Symbol.asyncDispose]();
  await waitFor('the other replica', async () => (await countPending()) === 0);
  assert.equal(await countMerges(), before + 50);
});
