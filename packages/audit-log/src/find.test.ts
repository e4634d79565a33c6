import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { writeChainedLog } from '@colonnade/test-support/audit/chained-log';
import { tempDir } from '@colonnade/test-support/temp';
import { findEvents, hasMatchingEvent } from './find.ts';
import type { AuditLogQuery } from './query.ts';

const buildLine = (auditID: string, fields: object = {}) =>
  JSON.stringify({
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    stage: 'Panic',
    auditID,
    ...fields,
  });

test('the search for bytes misses no other spelling of a filter', async () => {
  await using dir = await tempDir('find');
  const log = path.join(dir.path, 'audit.log');
  const secret = { resource: 'pillars', namespace: 'root', name: 'colonnade_secret/svc0/key0' };
  const lookup = { resource: 'minions', subresource: 'secret', namespace: 'east', name: 'web-1' };
  // A shorter log would be read line by line.
  const filler = Array.from({ length: 1500 }, (_, index) => buildLine(`${index}`));
  await writeChainedLog(log, [
    ...filler,
    buildLine('write', { verb: 'update', objectRef: secret, user: { username: 'Ann' } }),
    buildLine('lookup', { verb: 'get', objectRef: lookup, annotations: { 'colonnade/secret': 'svc0/key0' } }),
    buildLine('approval', { verb: 'create', objectRef: { resource: 'proposals', subresource: 'approve' } }),
    buildLine('escaped', { user: { username: 'Bob' } }).replace('Bob', '\\u0042ob'),
    ...filler,
  ]);
  const cases: [AuditLogQuery, string[]][] = [
    [{ name: 'svc0/key0' }, ['write', 'lookup']],
    [{ name: 'colonnade_secret/svc0/key0' }, ['write', 'lookup']],
    [{ name: 'key0' }, []],
    [{ name: 'east/web-1' }, ['lookup']],
    [{ namespace: 'base' }, ['write']],
    [{ verb: 'Changed' }, ['write']],
    [{ verb: 'approved' }, ['approval']],
    [{ resource: 'minion/secret' }, ['lookup']],
    [{ resource: 'PILLAR' }, ['write']],
    [{ user: 'ann' }, []],
    [{ user: 'aNN', anyCase: true }, ['write']],
    [{ user: 'bob', anyCase: true }, ['escaped']],
  ];
  for (const [query, ids] of cases) {
    const found = await Array.fromAsync(findEvents(log, query), ({ event }) => event.auditID);
    assert.deepEqual(
      [found, await hasMatchingEvent(log, query)],
      [ids, ids.length > 0],
      JSON.stringify(query),
    );
  }
});
