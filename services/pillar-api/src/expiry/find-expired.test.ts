import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { type EstateStore, type Mutation, openSqliteStore, type TaskRecord } from '@colonnade/estate-store';
import { FULL_RECORDS } from '@colonnade/test-support/estate-store/full-records';
import {
  batch,
  NOW_MS,
  putMaster,
  putMinion,
  putTemplate,
  putToken,
  writeTick,
} from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { buildRevocationRecord } from '../auth/revocations.ts';
import type { Estate } from '../estate/estate.ts';
import { type FindExpired, findOldPendingMinions, findOldTasks, findOldTokens } from './find-expired.ts';

const CUTOFF_MS = NOW_MS + 86_400_000;
const EXPIRED = { expiresAtMs: CUTOFF_MS - 1 };

let resources: AsyncDisposableStack;
let store: EstateStore;

beforeEach(async () => {
  resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('expiry'));
  store = resources.use(await openSqliteStore({ path: `${dir.path}/estate.sqlite` }));
});
afterEach(() => resources.disposeAsync());

async function listExpiredNames(find: FindExpired): Promise<string[]> {
  const records = await Array.fromAsync(find({ store } as unknown as Estate, CUTOFF_MS));
  return records.map(({ name }) => name).sort();
}

const buildChain = (id: string) => [{ id, sub: 'ada', tick: 1 }];

test('a task is kept until its end or expiry is old, however long ago it began', async () => {
  const copyTask = (id: string, fields: Partial<TaskRecord>): Mutation => ({
    kind: 'task.copy',
    record: { ...FULL_RECORDS.tasks, id, expiresAtMs: undefined, endedAtMs: undefined, ...fields },
  });
  await writeTick(
    store,
    putTemplate(FULL_RECORDS.tasks.templateId),
    copyTask('waiting', { state: 'created' }),
    copyTask('running', { state: 'running' }),
    copyTask('expires-later', { state: 'running', expiresAtMs: CUTOFF_MS }),
    copyTask('ended-later', { ...EXPIRED, endedAtMs: CUTOFF_MS }),
    copyTask('expired', { state: 'running', ...EXPIRED }),
    copyTask('ended', { endedAtMs: CUTOFF_MS - 1, expiresAtMs: CUTOFF_MS }),
  );
  assert.deepEqual(await listExpiredNames(findOldTasks), ['ended', 'expired']);
});

test('an old inventory expires only if its minion was never accepted', async () => {
  const putInventory = (id: string): Mutation => ({
    kind: 'inventory.put',
    expect: 'absent',
    record: { master: 'm1', id, facts: { hostname: id } },
  });
  await writeTick(store, putMaster('m1'), putMinion('m1', 'accepted'));
  await writeTick(store, putInventory('accepted'), putInventory('pending'));
  await store.write(batch([putInventory('recent')], [], { atMs: CUTOFF_MS }));
  assert.deepEqual(await listExpiredNames(findOldPendingMinions), ['pending']);
});

test('a token is kept unless it is an ordinary API token whose expiry and last use are both old', async () => {
  const revocation = buildRevocationRecord({ sub: 'eve' }, NOW_MS, 60);
  await writeTick(
    store,
    putToken('expired', EXPIRED),
    putToken('permanent'),
    putToken('expires-later', { expiresAtMs: CUTOFF_MS }),
    putToken('used-later', { ...EXPIRED, lastUsedAtMs: CUTOFF_MS }),
    putToken('retired', { expiresAtMs: NOW_MS }),
    putToken('sign-in', { ...EXPIRED, parentId: 'permanent' }),
    putToken(revocation.id, revocation),
  );
  assert.deepEqual(await listExpiredNames(findOldTokens), ['expired']);
});

test('an expired token is kept as long as a token that it created exists', async () => {
  const makers = JSON.stringify(buildChain('creator'));
  const tick = await writeTick(store, putToken('creator', EXPIRED), putToken('created', { makers }));
  assert.deepEqual(await listExpiredNames(findOldTokens), []);
  await writeTick(store, { kind: 'token.delete', id: 'created', expect: tick });
  assert.deepEqual(await listExpiredNames(findOldTokens), ['creator']);
});

test('an expired token is kept as long as an open proposal depends on it', async () => {
  const tokenIds = ['approver', 'author', 'supplier'];
  await writeTick(store, ...tokenIds.map((id) => putToken(id, EXPIRED)));
  const about = JSON.stringify({
    author: { tokens: buildChain('author') },
    approvals: [{ person: { tokens: buildChain('approver') } }],
    fileSecrets: { suppliers: [{ tokens: buildChain('supplier') }] },
  });
  const putProposal = (state: 'open' | 'closed', expect: number | 'absent') =>
    writeTick(store, {
      kind: 'proposal.put',
      expect,
      record: { id: 'p1', state, pids: [], about },
    });
  const tick = await putProposal('open', 'absent');
  assert.deepEqual(await listExpiredNames(findOldTokens), []);
  await putProposal('closed', tick);
  assert.deepEqual(await listExpiredNames(findOldTokens), tokenIds);
});
