import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Vitals } from '@colonnade/contracts';
import type { HealthEvidence } from '../evidence.ts';
import { keptAuditRecordsCheck } from './kept-audit-records.ts';

const HEALTHY = {
  is_enabled: true,
  max_mib: 2048,
  changes_percent: 79,
  lookups_percent: 79,
  has_overflowed: false,
};

async function getWarning(changes: Partial<NonNullable<Vitals['audit_kept']>>): Promise<string> {
  const vitals = [{ service: 'audit-sink', host: 'a', audit_kept: { ...HEALTHY, ...changes } }];
  const findings = await keptAuditRecordsCheck.run({ vitals } as unknown as HealthEvidence);
  return findings?.map(({ warning }) => warning).join('\n') ?? '';
}

test('kept records are a warning before they reach their limit, and after they have', async () => {
  assert.equal(await getWarning({}), '');
  assert.match(
    await getWarning({ changes_percent: 80 }),
    /changes and reveals fill 80%.*KEPT_MAXSIZE to 4096/u,
  );
  assert.match(await getWarning({ lookups_percent: 95 }), /lookups fill 95%/u);
  assert.match(await getWarning({ has_overflowed: true }), /outgrown 2048 MiB/u);
  assert.equal(await getWarning({ is_enabled: false, changes_percent: 95 }), '');
});

test('a failure to keep records is a warning, and so is tampering', async () => {
  assert.match(await getWarning({ failure: 'ENOSPC' }), /cannot update the kept records \(ENOSPC\)/u);
  assert.match(await getWarning({ tampered_ms: 0 }), /1970-01-01.*changed or deleted/u);
});
