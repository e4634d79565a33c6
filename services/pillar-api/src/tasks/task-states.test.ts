import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, parseTaskStateSubject, TASK_BUCKET_HEARTBEAT_SUBJECT } from '@colonnade/contracts';
import type { TaskRecord } from '@colonnade/estate-store';
import { createTaskStatePublisher, type TaskStatePublisherDeps } from './task-states.ts';

const ids = ['a', 'b', 'c', 'd'].map((letter) => `${letter.repeat(8)}-0000-4000-8000-000000000000`);

test('an entry that fails is written in the next round, and the others are not written again', async () => {
  const rows = ids.map((id) => ({ id, state: 'running' }) as TaskRecord);
  const clock = { incarnation: 'i', tick: 1 };
  const written: string[] = [];
  let isUnavailable = true;
  const store = {
    snapshot: async ({ since }: { since?: unknown }) => ({
      clock,
      changed: since === undefined ? 'all' : [],
    }),
    listTasks: async ({ state }: { state: string }) => ({ rows: state === 'running' ? rows : [] }),
    getTask: async (id: string) => rows.find((row) => row.id === id),
  } as unknown as TaskStatePublisherDeps['store'];
  const states = createTaskStatePublisher({
    store,
    onError: () => assert.fail(),
    bus: {
      readEntries: async () => [],
      async putEntry(subject) {
        const id =
          subject === TASK_BUCKET_HEARTBEAT_SUBJECT ? 'beat' : (parseTaskStateSubject(subject) ?? '');
        if (id === ids[1] && isUnavailable) throw new ColonnadeError('bus_unavailable', 'not stored');
        written.push(id);
        return true;
      },
    },
  });
  await assert.rejects(states.publish(), { code: 'bus_unavailable' });
  isUnavailable = false;
  await states.publish();
  assert.deepEqual(written, [ids[0], ids[2], ids[3], ids[1], 'beat']);
});
