import assert from 'node:assert/strict';
import { createSecretKey, randomBytes, X509Certificate } from 'node:crypto';
import { cp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import {
  kmsChangeSecretFields,
  kmsCreateAuthority,
  kmsListAuthorities,
  kmsRotateAuthority,
} from '@colonnade/contracts';
import { moveToStream, toRootKey } from '@colonnade/keyring';
import { assertRejectsWithCode, call, prepareKms } from './support.ts';

const BUDGET_MS = 30_000;
const context = { tgt_type: 'root' as const, tgt_id: 'root', pillarenv: 'base', name: 'tls' };
const recipe = { type: 'certificate' as const, ca: 'internal', names: ['a.example'] };

for (const KMS_STATE of ['folder', 'stream'])
  test(`a CA in a ${KMS_STATE} takes each rotation step once, and still signs after the root key changes`, async () => {
    await using kms = await prepareKms({ kmsState: KMS_STATE === 'stream' });
    const api = await kms.bus.connectAs('pillar-api');
    const oldRoot = randomBytes(32);
    const newRoot = randomBytes(32);
    const start = (root: Buffer, overrides = {}) =>
      kms.start({ KMS_STATE, KMS_ROOT_KEY_B64: root.toString('base64'), ...overrides });
    if (KMS_STATE === 'stream') {
      const root = toRootKey(createSecretKey(oldRoot));
      await moveToStream(
        { bus: await kms.bus.connectAs('crypto-kms'), root, dir: kms.stateDir },
        { isNew: true },
      );
    }
    const first = await start(oldRoot);
    const create = async () => {
      const request = await kms.withAdminGrant(kmsCreateAuthority, {
        name: 'internal',
        hosts: [],
        names: ['*.example'],
      });
      return await api.request(kmsCreateAuthority, request, call(BUDGET_MS));
    };
    const { bundle } = await create();
    const rotate = async () => {
      const request = await kms.withAdminGrant(kmsRotateAuthority, { name: 'internal', step: 1 });
      return await api.request(kmsRotateAuthority, request, call(BUDGET_MS));
    };
    const steps = await Promise.allSettled([rotate(), rotate()]);
    assert.deepEqual(steps.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
    await assertRejectsWithCode(create(), 'already_exists');
    await first[Symbol.asyncDispose]();

    const KMS_OLD_ROOT_KEY_FILE = path.join(kms.dir, 'old-root');
    await writeFile(KMS_OLD_ROOT_KEY_FILE, oldRoot.toString('base64'), { mode: 0o600 });
    await (await start(newRoot, { KMS_OLD_ROOT_KEY_FILE }))[Symbol.asyncDispose]();
    // A backup is a copy of the state folder.
    const KMS_STATE_DIR = path.join(kms.dir, 'restored');
    await cp(kms.stateDir, KMS_STATE_DIR, { recursive: true });
    await start(newRoot, { KMS_STATE_DIR });

    const { authorities } = await api.request(kmsListAuthorities, {}, call(BUDGET_MS));
    assert.deepEqual(
      authorities.map(({ state, step }) => [state, step]),
      [['trusting-new', 2]],
    );
    const { items } = await api.request(
      kmsChangeSecretFields,
      { items: [{ context, set: [], generate: [recipe] }] },
      call(BUDGET_MS),
    );
    assert.ok(items[0]?.ok, JSON.stringify(items));
    const { cert } = items[0].result.made[0] as { cert: string };
    assert.ok(new X509Certificate(cert).verify(new X509Certificate(bundle).publicKey));
  });
