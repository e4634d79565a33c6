import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, decodeAuditMessage } from '@colonnade/contracts';
import { createAuditor } from '../event/auditor.ts';
import { createAuditBacklog } from '../event/backlog.ts';
import { noopAuditTelemetry } from '../event/telemetry.ts';
import { recordChangedObjects } from './changed-objects.ts';

test('after a lost acknowledgement, the records are resent under the same ID, so none is stored twice', async () => {
  const stream = new Map<string, Uint8Array>();
  let attempts = 0;
  const publishDurable: Bus['publishDurable'] = async ({ msgId, payload }) => {
    stream.set(msgId, payload);
    if (++attempts === 1) throw new ColonnadeError('bus_unavailable', 'no acknowledgement');
    return { seq: 1, duplicate: true };
  };
  const auditor = createAuditor({ bus: { publishDurable }, service: 'pillar-api' });
  const backlog = createAuditBacklog({ auditor, telemetry: noopAuditTelemetry });
  const request = { auditID: 'a', verb: 'get', requestURI: '/', user: { username: 'shop', groups: [] } };
  const changes = ['db', 'mail'].map((name) => ({
    verb: 'reveal',
    objectRef: { resource: 'pillars', name },
  }));
  await recordChangedObjects(auditor, backlog, request, changes);
  await backlog[Symbol.asyncDispose]();
  const names = [...stream.values()]
    .flatMap((payload) => decodeAuditMessage(payload))
    .map(({ objectRef }) => objectRef?.name);
  assert.deepEqual({ names, attempts }, { names: ['db', 'mail'], attempts: 2 });
});
