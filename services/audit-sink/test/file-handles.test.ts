// Node.js ends the process when it collects a file handle that is still open.
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { getLogFileNames } from '@colonnade/audit-log';
import type { Bus } from '@colonnade/bus';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { getFileHandlePrototype, listOpenStates } from '@colonnade/test-support/file-handles';
import { tempDir } from '@colonnade/test-support/temp';
import { createFileBackend } from '../src/backends/file.ts';
import { recoverLog } from '../src/file/recover.ts';
import { createTelemetry } from '../src/telemetry.ts';

const START = { stream: 'made', seq: 0, storedAtNs: 0n };

async function createLog(dir: string): Promise<string> {
  const log = path.join(dir, 'audit.log');
  const { files } = await recoverLog(log, getLogFileNames(log), START);
  await files.log.close();
  await files.journal.close();
  return log;
}

test('closes the log and its journal if they cannot be resumed', async (t) => {
  await using dir = await tempDir('handles');
  const log = await createLog(dir.path);
  const prototype = await getFileHandlePrototype();
  const truncate = t.mock.method(prototype, 'truncate');
  t.mock.method(prototype, 'sync', () => Promise.reject(new Error('EIO')));
  await assert.rejects(recoverLog(log, getLogFileNames(log), START), /EIO/u);
  assert.deepEqual(listOpenStates(truncate.mock.calls), ['closed', 'closed']);
});

test('closes the earlier log and journal when the job runs again, and the last ones at shutdown', async (t) => {
  await using dir = await tempDir('handles');
  const log = await createLog(dir.path);
  const bus = {
    readConsumerState: async () => ({ ackedSeq: 0, stream: { created: START.stream, firstSeq: 1 } }),
    publishDurable: async () => {},
  } as unknown as Bus;
  const logger = createLogger({ service: 'test', level: 'silent' });
  const backend = createFileBackend(
    {
      path: log,
      format: 'json',
      maxBytes: 1_000_000,
      fsync: 'never',
      acceptGapTo: 0,
      retention: { maxBackups: 0, maxAgeDays: 0, compress: false },
    },
    { bus, telemetry: createTelemetry(logger, createMetrics('test')), wakePruning: () => {} },
  );
  const truncate = t.mock.method(await getFileHandlePrototype(), 'truncate');
  await backend.run(t.signal);
  await backend.run(t.signal);
  assert.deepEqual(listOpenStates(truncate.mock.calls), ['closed', 'closed', 'open', 'open']);
  await backend.shutdown();
  assert.deepEqual(listOpenStates(truncate.mock.calls), ['closed', 'closed', 'closed', 'closed']);
});
