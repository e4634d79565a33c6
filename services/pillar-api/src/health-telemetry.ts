import type { Metrics } from '@colonnade/service-kit';

type Measured = {
  check: string;
  about: string;
  used?: number;
  endsAtMs?: number;
  problem?: { urgency: string } | undefined;
};

/** @returns what replaces the metrics of health by those of a new examination */
export function createHealthTelemetry(metrics: Metrics): (findings: readonly Measured[]) => void {
  const labels = ['check', 'about'] as const;
  const problems = metrics.gauge(
    'health_problem',
    'A problem that `colonnade health` shows. 1: something will stop working. 2: it has stopped',
    labels,
  );
  const fills = metrics.gauge('health_used_ratio', 'Used share of a stream, an inbox or a disk', labels);
  const ends = metrics.gauge(
    'health_expiry_seconds',
    'When a certificate or a master’s token expires, or the next backup is overdue, seconds since 1970',
    labels,
  );
  return (findings) => {
    for (const gauge of [problems, fills, ends]) gauge.reset();
    // API tokens are too many, and have `api_token_expiry_seconds`.
    for (const { check, about, used, endsAtMs, problem } of findings) {
      if (problem !== undefined) problems.set({ check, about }, problem.urgency === 'now' ? 2 : 1);
      if (used !== undefined) fills.set({ check, about }, used);
      if (endsAtMs !== undefined && check !== 'token') ends.set({ check, about }, endsAtMs / 1000);
    }
  };
}
