import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { startService } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Installation } from './installation.ts';

const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };

/** The real log lacks the records that went to its stand-in, and audit-sink never skips records by itself. */
export async function acceptAuditGap({ stack, health }: Installation): Promise<void> {
  const findGap = async () => {
    const problems = await health.fetchProblemText();
    return /records \d+ to (\d+) are gone/u.exec(problems)?.[1] ?? assert.fail(problems);
  };
  const lastSeq = await waitFor('health to report the gap', findGap, LONG_WAIT);
  await stack.sink.kill('SIGTERM');
  {
    await using _sink = await startService({
      name: 'audit-sink',
      portVariable: 'OPS_PORT',
      logFile: stack.sink.logFile,
      env: {
        OPS_HOST: '127.0.0.1',
        NATS_URL: stack.nats.url,
        NATS_NKEY_SEED_FILE: stack.secrets.busNkeyFiles['audit-sink'],
        AUDIT_LOG_PATH: stack.auditLog,
        AUDIT_LOG_ACCEPT_GAP_TO: lastSeq,
      },
    });
    const isRecorded = async () =>
      (await readFile(stack.auditLog, 'utf8')).includes(`"colonnade/gap-to":"${lastSeq}"`);
    await waitFor('the record of the gap', isRecorded, LONG_WAIT);
  }
  await stack.sink.restart();
}
