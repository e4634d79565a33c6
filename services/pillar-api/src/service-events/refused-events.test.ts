import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encode, eventsDeadSubject, getRolePermissions, type Role, zDeadLetter } from '@colonnade/contracts';
import { listRefusedEvents } from './refused-events.ts';

test("only an admin sees a failed hook's output", async () => {
  const subject = eventsDeadSubject('web-shop');
  const letter = { reason: 'hook_failed', detail: 'output', seq: 1, subject, payload_b64: '' } as const;
  const bus = {
    readStream: async () => [{ seq: 1, storedAtMs: 1, subject, payload: encode(zDeadLetter, letter) }],
  };
  const service = { id: 'web-shop', types: [], enrolmentIds: [], tick: 1 };
  const readDetail = async (roles: Role[]) => {
    const rights = { estateWide: getRolePermissions(roles), scoped: [], teams: [] };
    return (await listRefusedEvents(bus, service, rights)).items[0]?.detail;
  };
  assert.equal(await readDetail(['admin']), 'output');
  assert.match(String(await readDetail(['viewer'])), /^ask an admin/u);
});
