import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import {
  type CallContext,
  type Endpoint,
  kmsChangeSecretFields,
  kmsSeal,
  startCall,
} from '@colonnade/contracts';
import type { Kek } from '@colonnade/keyring';
import type { AuditTrail } from './audit-trail.ts';
import type { ItemResult } from './batch.ts';
import { secretMaintenanceRoutes } from './seal-routes.ts';
import type { Telemetry } from './telemetry.ts';

const createKek = (): Kek => ({ kid: 'k1', key: createSecretKey(randomBytes(32)) });
const kek = createKek();
const context = { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base', name: 'db' };
const SECRET = { context, value: 'v' };
const FIELDS = { context, set: [{ id: '0123456789ab', value: 'v' }], generate: [] };
const createAuditedCall = () => ({ ...startCall(5000), auditID: 'a' });

async function send(endpoint: Endpoint, item: object, call: CallContext, decryptingKek = kek) {
  let records = 0;
  const routes = secretMaintenanceRoutes(
    { active: () => kek, find: () => decryptingKek, prepare: async () => {} },
    { begin: () => {}, completeLater: async () => records++ } as unknown as AuditTrail,
    { itemsProcessed: () => {} } as unknown as Telemetry,
    () => () => assert.fail(),
  );
  const route = routes.find((candidate) => candidate.endpoint === endpoint) ?? assert.fail();
  const { items } = (await route.handle({ items: [item] }, call)) as { items: ItemResult<unknown>[] };
  return { code: items[0]?.ok ? 'ok' : items[0]?.error.code, records };
}

test('a value that does not decrypt again is refused and recorded', async () => {
  const refusal = { code: 'kms_unavailable', records: 1 };
  assert.deepEqual(await send(kmsSeal, SECRET, createAuditedCall(), createKek()), refusal);
  assert.deepEqual(await send(kmsChangeSecretFields, FIELDS, createAuditedCall(), createKek()), refusal);
});

test('only the encryption of whole values within an audited request leaves no record', async () => {
  assert.deepEqual(await send(kmsSeal, SECRET, createAuditedCall()), { code: 'ok', records: 0 });
  assert.deepEqual(await send(kmsSeal, SECRET, startCall(5000)), { code: 'ok', records: 1 });
  assert.deepEqual(await send(kmsChangeSecretFields, FIELDS, createAuditedCall()), {
    code: 'ok',
    records: 1,
  });
});
