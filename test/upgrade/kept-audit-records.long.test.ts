import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { startService } from '@colonnade/embedded';
import { buildAuditEvent, prepareSink, publish } from '@colonnade/test-support/audit/sink';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { waitFor } from '@colonnade/test-support/wait-for';
import * as auditLog from '../../packages/audit-log/src/index.ts';
import { resolveReleaseProgram } from '../faults/cluster/replicas.ts';

test('the records that the last release kept stay proven, and this version adds to them', async () => {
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
  await run(await installRelease(LAST_RELEASE), 'before');
  await run(REPO_ROOT, 'after');
  const { fault, kept } = await auditLog.verifyLog(logPath, await sink.anchors());
  assert.equal(fault, undefined);
  assert.deepEqual(kept, { lines: 2, unprovenLines: 0, tamperedMs: undefined });
  assert.deepEqual(await findIds('update'), ['before', 'after']);
});
