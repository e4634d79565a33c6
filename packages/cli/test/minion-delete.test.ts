import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { runWithStub, type StubResponses } from './stub-api.ts';

const LONG_AGO = '2020-01-01T00:00:00.000Z';
const buildGoneMinion = (id: string) => ({
  master: 'lab',
  id,
  etag: '"1"',
  unseen_since: LONG_AGO,
  key_gone_since: LONG_AGO,
});

function runCleanup(responses: StubResponses) {
  const page = { items: [buildGoneMinion('a'), buildGoneMinion('b')], next_cursor: null };
  return runWithStub('minion delete --unseen 1m --gone --yes --json'.split(' '), {
    [`GET /minions?unseen_s=60&gone_s=60&limit=${LIMITS.pageRows}`]: { body: page },
    'GET /masters/lab/minions/a': { body: buildGoneMinion('a') },
    'GET /masters/lab/minions/b': { body: buildGoneMinion('b') },
    'DELETE /masters/lab/minions/b?unseen_s=60&gone_s=60': { status: 204, body: undefined },
    ...responses,
  });
}

test('a host that comes back after it was listed is kept', async () => {
  const returnedMinion = { ...buildGoneMinion('a'), key_gone_since: undefined };
  const { error, code, changes, text } = await runCleanup({
    'GET /masters/lab/minions/a': { body: returnedMinion },
  });
  assert.deepEqual(
    [error, code, changes],
    [undefined, 5, ['DELETE /masters/lab/minions/b?unseen_s=60&gone_s=60']],
  );
  assert.match(text, /"action":"keep","id":"a".*"action":"delete","id":"b"/u);
});

test('an outage stops the cleanup, and says where', async () => {
  const body = { code: 'unavailable', detail: 'hook-runner does not answer', status: 503 };
  const { error, changes, notes } = await runCleanup({
    'DELETE /masters/lab/minions/a?unseen_s=60&gone_s=60': { status: 503, body },
  });
  assert.match(String(error), /hook-runner/u);
  assert.ok(!changes.includes('DELETE /masters/lab/minions/b?unseen_s=60&gone_s=60'));
  assert.equal(notes, 'stopped at lab/a, after 0 of 2 minions\n');
});
