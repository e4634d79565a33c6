import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { readEventFiles } from './audit-files.ts';

test('reads the event after the zero bytes that copytruncate leaves', async () => {
  await using dir = await tempDir('audit-files');
  const file = path.join(dir.path, 'audit.log');
  const timestamp = '2026-01-01T00:00:00.000000Z';
  const event = {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    stage: 'ResponseComplete',
    auditID: 'first',
    verb: 'get',
    requestURI: '/api',
    user: { username: 'someone' },
    requestReceivedTimestamp: timestamp,
    stageTimestamp: timestamp,
  };
  await writeFile(file, `${'\0'.repeat(100_000)}${JSON.stringify(event)}\n`);
  const entries = await Array.fromAsync(readEventFiles([file], assert.fail));
  assert.deepEqual(
    entries.map((entry) => entry.event.auditID),
    ['first'],
  );
});
