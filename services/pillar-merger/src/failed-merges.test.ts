import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, LIMITS, minionTarget, rootTarget, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '../../../test/support/temp.ts';
import { createByteBudget } from './byte-budget.ts';
import { createEstateCache } from './estate-cache.ts';
import { createFailedMerges } from './failed-merges.ts';
import { kmsError } from './open-secrets.ts';

test('a merge is reported from its failure until it succeeds, its pillars change, or a day passes', async () => {
  await using dir = await tempDir('failed-merges');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const write = (mutations: Mutation[]) => store.write({ mutations, events: [], by: 't', atMs: 1 });
  const ids = Array.from({ length: LIMITS.failedMerges + 1 }, (_, i) => `web-${i}`);
  const master = { id: 'm1', envs: [], tokenIds: [], onUnknownMinion: 'refuse' as const };
  await write([
    { kind: 'master.put', expect: 'absent', record: master },
    ...ids.map((id): Mutation => {
      const record = { master: 'm1', id, collections: [], registeredBy: 't' };
      return { kind: 'minion.put', expect: 'absent', record };
    }),
  ]);
  let nowMs = 0;
  let fault: ColonnadeError | undefined;
  const estate = createEstateCache({ reader: store, mode: 'on', maxBytes: 1e6, readTimeoutMs: 60_000 });
  // A busy machine must not look like a store that is down.
  const patient: Pick<typeof estate, 'read'> = {
    read: (_, compute) => estate.read(startCall(60_000), compute),
  };
  const failed = createFailedMerges(patient, 'trust', () => nowMs);
  const { budget, answer, recordRefusal } = failed.watch({
    budget: createByteBudget(1),
    answer: async () => (fault === undefined ? { clock: 1, pillar: {} } : Promise.reject(fault)),
    recordRefusal: async () => {},
  });
  const request = (minionId: string) => ({
    token: '',
    master: 'm1',
    minionId,
    pillarenv: 'auto',
    receivedAtMs: 0,
  });
  const merge = (minionId: string, error?: ColonnadeError) => {
    fault = error;
    return answer(request(minionId), startCall(1000), budget.open()).catch(() => {});
  };
  const listed = async () => (await failed.list()).map(({ minion }) => minion);
  const broken = new ColonnadeError('value_invalid', 'app: db does not exist');

  await merge('web-0', broken);
  await merge('web-1', kmsError(new ColonnadeError('decrypt_failed', '')));
  await recordRefusal({ ...request('web-2'), code: 'too_large', reason: 'too large' });
  await merge('web-3', kmsError(new ColonnadeError('unavailable', '')));
  await merge('web-4', new ColonnadeError('forbidden', ''));
  assert.deepEqual(await listed(), ['web-0', 'web-1', 'web-2']);

  await merge('web-0');
  const pillar = { name: 'db', value: 1n, isSecret: false };
  await write([{ kind: 'pillar.create', record: { ...pillar, pid: 'p1', ...minionTarget('web-1', 'm1') } }]);
  assert.deepEqual(await listed(), ['web-2']);
  nowMs += 86_400_001;
  assert.deepEqual(await listed(), []);

  for (const id of ids) await merge(id, broken);
  assert.equal((await listed()).length, LIMITS.failedMerges);
  await write([{ kind: 'pillar.create', record: { ...pillar, pid: 'p2', ...rootTarget } }]);
  assert.deepEqual(await listed(), []);
});
