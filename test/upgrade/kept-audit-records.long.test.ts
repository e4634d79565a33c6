// 0.6.0 knows nothing of kept records, but must be able to write and verify a log that has some.
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { startService } from '@colonnade/embedded';
import { buildAuditEvent, prepareSink, publish } from '@colonnade/test-support/audit/sink';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { waitFor } from '@colonnade/test-support/wait-for';
import * as auditLog from '../../packages/audit-log/src/index.ts';
import { resolveReleaseProgram } from '../faults/cluster/replicas.ts';

test('kept records survive a rollback to 0.6.0, which verifies the log without them', async () => {
  const release = await installRelease(RELEASES['0.6']);
  const released: typeof auditLog = await import(path.join(release, 'packages/audit-log/src/index.ts'));
  await using sink = await prepareSink();
  const { logPath } = sink;
  const names = auditLog.getLogFileNames(logPath);
  const limits = { AUDIT_LOG_MAXSIZE: '1', AUDIT_LOG_MAXBACKUP: '1', AUDIT_LOG_KEPT_MAXSIZE: '16' };
  const findIds = async (verb: string) =>
    Array.fromAsync(auditLog.findEvents(logPath, { verb }), ({ event }) => event.auditID);
  /** Records a change, and then enough reads to remove every file that came before them. */
  const run = async (root: string, id: string) => {
    await using _running = await startService({
      name: 'audit-sink',
      main: resolveReleaseProgram(root, 'audit-sink'),
      portVariable: 'OPS_PORT',
      logFile: path.join(sink.dir, `${id}.log`),
      env: { ...sink.env, ...limits },
    });
    await publish(sink.publisher, buildAuditEvent(id, { verb: 'update', responseStatus: { code: 200 } }));
    for (let i = 0; i < 4; i += 1)
      await publish(sink.publisher, buildAuditEvent(`${id}-${i}`, { userAgent: 'x'.repeat(600_000) }));
    const isPruned = async () =>
      (await findIds('get')).includes(`${id}-3`) && (await names.listRotated()).length === 1;
    await waitFor('the removal', isPruned, { limitMs: 60_000 });
  };
  const assertBothVerify = async () => {
    const anchors = await sink.anchors();
    assert.equal((await released.verifyLog(logPath, anchors)).fault, undefined);
    const { fault, kept } = await auditLog.verifyLog(logPath, anchors);
    assert.equal(fault, undefined);
    return kept;
  };

  await run(REPO_ROOT, 'before');
  assert.deepEqual(await assertBothVerify(), { lines: 1, unprovenLines: 0, tamperedMs: undefined });
  await run(release, 'during');
  assert.deepEqual(await assertBothVerify(), { lines: 1, unprovenLines: 1, tamperedMs: undefined });
  assert.equal((await auditLog.readLogCoverage(logPath)).coverage.kept_since, undefined);
  await run(REPO_ROOT, 'after');
  assert.deepEqual(await assertBothVerify(), { lines: 2, unprovenLines: 1, tamperedMs: undefined });
  assert.deepEqual(await findIds('update'), ['before', 'after']);
});
