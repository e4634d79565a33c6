import type { HealthFinding } from '@colonnade/health';
import type { Metrics } from '@colonnade/service-kit';

/** @returns a function that replaces the health metrics with the latest findings */
export function createHealthTelemetry(metrics: Metrics): (findings: readonly HealthFinding[]) => void {
  const labels = ['check', 'about'] as const;
  const problems = metrics.gauge(
    'health_problem',
    'A problem that `colonnade health` shows: 1 if something will stop working, 2 if it already has',
    labels,
  );
  const warnings = metrics.gauge('health_warning', 'A warning that `colonnade health` shows', labels);
  const usedRatios = metrics.gauge(
    'health_used_ratio',
    'Fraction of a stream, inbox or disk that is in use',
    labels,
  );
  const expiries = metrics.gauge(
    'health_expiry_seconds',
    'Unix time at which a certificate or a master’s token expires, or the next backup becomes overdue',
    labels,
  );
  const examinations = metrics.counter('health_examinations_total', 'Health examinations that finished', []);
  return (findings) => {
    examinations.inc();
    for (const gauge of [problems, warnings, usedRatios, expiries]) gauge.reset();
    // API tokens get no expiry series here: there are too many, and `api_token_expiry_seconds` covers them.
    for (const { check, about, usedShare, expiresAtMs, problem, warning, wasProblem } of findings) {
      if (problem || wasProblem) problems.set({ check, about }, problem?.urgency === 'now' ? 2 : 1);
      else if (warning) warnings.set({ check, about }, 1);
      if (usedShare !== undefined) usedRatios.set({ check, about }, usedShare);
      if (expiresAtMs !== undefined && check !== 'token') expiries.set({ check, about }, expiresAtMs / 1000);
    }
  };
}
