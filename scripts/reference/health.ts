import { formatQuantity } from '../../packages/contracts/src/index.ts';
import {
  ALL_CHECKS,
  listProblemDefinitions,
  type ProblemDefinition,
} from '../../packages/health/src/index.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

const TIME_UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
] as const;

export function renderHealthPage(): string {
  const warnings = ALL_CHECKS.flatMap(({ name, warnsWhen }) =>
    warnsWhen ? [[inlineCode(name), warnsWhen]] : [],
  );
  return renderPage(
    'Health checks',
    '[`colonnade health`](../operate/monitoring.md) runs these checks. Each one is listed under the name of its alert, followed by what to do. If a check cannot get the evidence that it needs, a problem says so and lists the check as `unknown`.',
    'When an alert fires, start with `colonnade health`, which names what is affected. Troubleshooting says [where the logs are](../operate/troubleshooting.md#where-the-logs-are).',
    ...listProblemDefinitions().flatMap(renderProblem),
    '## HealthWarns',
    'These checks add to `warnings` instead, and share one alert. Run `colonnade health` to read the warning, which says what to do.',
    renderTable(['check', 'warns when'], warnings),
  );
}

function renderProblem({ name, alert, when, limits, remedy }: ProblemDefinition): string[] {
  const condition = when.replaceAll(/\{(\w+)\}/gu, (_, limit: string) =>
    describeLimit(limit, limits?.[limit]),
  );
  return [`## ${alert}`, `${inlineCode(name)} fails when ${condition}.`, remedy];
}

function describeLimit(name: string, value: number | undefined): string {
  if (value === undefined)
    throw new Error(`a health check's description names ${name}, which is not among its limits`);
  if (name.endsWith('Share')) return `${Math.round(100 * value)}%`;
  if (name.endsWith('Bytes')) return `${value / 1024 ** 3} GiB`;
  const unit = name.endsWith('Ms') && TIME_UNITS.find(([, ms]) => value % ms === 0);
  return unit ? formatQuantity(value / unit[1], unit[0]) : value.toLocaleString('en-US');
}
