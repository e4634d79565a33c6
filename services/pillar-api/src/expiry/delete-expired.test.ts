import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Auditor } from '@colonnade/audit';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { Estate } from '../estate/estate.ts';
import { deleteExpired } from './delete-expired.ts';
import type { ExpiredRecord } from './find-expired.ts';

async function* generateRecords(count: number): AsyncIterable<ExpiredRecord> {
  for (let index = 0; index < count; index += 1)
    yield { resource: 'tasks', name: `${index}`, path: `/tasks/${index}`, deletion: { mutations: [] } };
}

/** Starts a round whose first deletions fail with these codes. */
function startRound(count: number, codes: readonly ErrorCode[], signal = new AbortController().signal) {
  const activity = { attempts: 0, auditedPaths: [] as string[] };
  const estate = {
    async submit() {
      const code = codes[activity.attempts++];
      if (code !== undefined) throw new ColonnadeError(code, 'not deleted');
    },
  } as unknown as Estate;
  const auditor = {
    begin: ({ requestURI }: { requestURI: string }) => ({
      complete: () => activity.auditedPaths.push(requestURI),
    }),
  } as unknown as Auditor;
  return { activity, completion: deleteExpired({ estate, auditor }, generateRecords(count), signal) };
}

test('skips a record that someone else has deleted or changed, and audits only its own deletions', async () => {
  const { activity, completion } = startRound(3, ['not_found', 'precondition_failed']);
  await completion;
  assert.deepEqual(activity, { attempts: 3, auditedPaths: ['/tasks/2'] });
});

test('any other error ends the round', async () => {
  const { activity, completion } = startRound(3, ['unavailable']);
  await assert.rejects(completion, { code: 'unavailable' });
  assert.deepEqual(activity, { attempts: 1, auditedPaths: [] });
});

test('a round deletes at most 1,000 records, and none once the job is stopping', async () => {
  const rounds = [startRound(1001, []), startRound(1, [], AbortSignal.abort())];
  await Promise.all(rounds.map(({ completion }) => completion));
  assert.deepEqual(
    rounds.map(({ activity }) => activity.attempts),
    [1000, 0],
  );
});
