import { EVIDENCE, HEALTH_CHECKS, type HealthCheck, quantity } from '../../packages/contracts/src/index.ts';
import { CHECKS } from '../../services/pillar-api/src/health/list.ts';
import { code, page, table } from './markdown.ts';

const TIME_UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
] as const;

export function healthPage(): string {
  const rows = Object.entries<HealthCheck>(HEALTH_CHECKS).map(([name, { alert, when, needs, limits }]) => [
    code(name),
    code(alert),
    when.replaceAll(/\{(\w+)\}/gu, (_, limit: string) => describeLimit(limit, limits?.[limit])),
    needs.map((evidence) => EVIDENCE[evidence]).join(', '),
  ]);
  const warnings = CHECKS.flatMap(({ name, warnsWhen }) => (warnsWhen ? [[code(name), warnsWhen]] : []));
  return page(
    'Health checks',
    '[`colonnade health`](../operate/monitoring.md) runs these checks, and each one has an alert. If a check cannot get the evidence that it needs, a problem says so and lists the check as `unknown`.',
    table(['check', 'alert', 'reports a problem when', 'needs'], rows),
    'These checks add to `warnings` instead, and share the alert `HealthWarns`.',
    table(['check', 'warns when'], warnings),
  );
}

function describeLimit(name: string, value: number | undefined): string {
  if (value === undefined)
    throw new Error(`a health check's description names ${name}, which is not among its limits`);
  if (name.endsWith('Share')) return `${Math.round(100 * value)}%`;
  if (name.endsWith('Bytes')) return `${value / 1024 ** 3} GiB`;
  const unit = name.endsWith('Ms') && TIME_UNITS.find(([, ms]) => value % ms === 0);
  return unit ? quantity(value / unit[1], unit[0]) : value.toLocaleString('en-US');
}
