import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts/time';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { computeStatus } from '../compute-status.ts';
import type { TlsSource } from '../source.ts';
import { computeConditions } from '../status.ts';
import { createTelemetry } from '../telemetry.ts';
import { computeExpiryStages } from './expiry.ts';

const inDays = (days: number) => new Date(Date.now() + days * DAY_MS).toUTCString();

/** Runs a pass over certificates, given as their lifetime and the time left in days, and returns what it would alert. */
async function getAlertLevel(...certificates: [lifetime: number, left: number][]): Promise<string> {
  const stages = computeExpiryStages(
    certificates.map(([lifetimeDays, daysLeft]) => ({
      validFrom: inDays(daysLeft - lifetimeDays),
      validTo: inDays(daysLeft),
    })),
  );
  const notAfterMs = Date.now() + DAY_MS * Math.min(...certificates.map(([, daysLeft]) => daysLeft));
  const source = {
    facts: { notAfterMs, stages, leafFingerprint: 'a', warnings: [] },
  } as unknown as TlsSource;
  const { fields, verdicts } = computeStatus({}, { source: { ok: true, source } });
  const metrics = createMetrics('tls-rotator');
  const status = { ...fields, conditions: computeConditions([], verdicts, 1, inDays(0)) };
  createTelemetry(createLogger({ service: 'test', level: 'silent' }), metrics).recordStatus({
    name: 'a',
    status,
    stages,
  });
  const text = await metrics.render();
  const isPast = (stage: string) =>
    Number(new RegExp(`^colonnade_tls_certificate_${stage}_seconds\\S+ (\\S+)`, 'mu').exec(text)?.[1]) <=
    Date.now() / 1000;
  assert.equal(verdicts.Degraded.reason, isPast('warning') ? 'ExpiresSoon' : 'AsExpected');
  if (isPast('urgent')) return 'critical';
  return isPast('warning') ? 'warning' : 'none';
}

test('a certificate that renews with a third of its life left never alerts', async () => {
  for (const days of [1, 6, 45, 64, 90, 397])
    assert.equal(await getAlertLevel([days, days / 3 - 0.01]), 'none', `${days}`);
});

test('an overdue renewal is a warning, and then critical', async () => {
  for (const [lifetimeDays, warnDays, pageDays] of [
    [6, 1, 0.5],
    [45, 11, 4],
    [397, 20, 6],
  ] as const)
    assert.deepEqual(
      [await getAlertLevel([lifetimeDays, warnDays]), await getAlertLevel([lifetimeDays, pageDays])],
      ['warning', 'critical'],
    );
});

test('a fresh short-lived leaf does not hide a CA that is about to expire', async () => {
  assert.equal(await getAlertLevel([6, 5], [3650, 6]), 'critical');
});
