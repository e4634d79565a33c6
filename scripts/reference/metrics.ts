import { createAuditTelemetry } from '../../packages/audit/src/event/telemetry.ts';
import { createFlowHealthRegistry } from '../../packages/service-kit/src/flow.ts';
import { createMetrics, type Logger, type Metrics } from '../../packages/service-kit/src/telemetry.ts';
import { createTelemetry as auditSink } from '../../services/audit-sink/src/telemetry.ts';
import { createTelemetry as cryptoKms } from '../../services/crypto-kms/src/telemetry.ts';
import { createTelemetry as hookRunner } from '../../services/hook-runner/src/telemetry.ts';
import { createTelemetry as pillarApi } from '../../services/pillar-api/src/telemetry.ts';
import { createTelemetry as pillarMerger } from '../../services/pillar-merger/src/telemetry.ts';
import { createTelemetry as tlsRotator } from '../../services/tls-rotator/src/telemetry.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

type Register = (logger: Logger, metrics: Metrics) => unknown;

const SOURCES: Readonly<Record<string, Register>> = {
  'Every service': (logger, metrics) => [
    createFlowHealthRegistry(metrics),
    createAuditTelemetry(logger, metrics),
  ],
  'pillar-api': pillarApi,
  'pillar-merger': pillarMerger,
  'crypto-kms': cryptoKms,
  'audit-sink': auditSink,
  'hook-runner': hookRunner,
  'tls-rotator': tlsRotator,
};

export function renderMetricsPage(): string {
  const sections = Object.entries(SOURCES).flatMap(([name, register]) => [
    `## ${name}`,
    renderTable(['metric', 'kind', 'labels', 'meaning'], collectMetricRows(register)),
  ]);
  return renderPage(
    'Metrics',
    'Each service exposes Prometheus metrics at `/metrics`, labeled with `service`, along with the metrics of its Node.js process. See [Monitoring](../operate/monitoring.md) for alert rules.',
    ...sections,
  );
}

/** Returns a row for each metric that a service registers, in order. */
function collectMetricRows(register: Register): string[][] {
  const rows: string[][] = [];
  const realMetrics = createMetrics('reference');
  const withRecording =
    <A extends readonly [string, string, readonly string[], ...unknown[]], R>(
      kind: string,
      create: (...args: A) => R,
    ) =>
    (...args: A): R => {
      const [name, help, labels] = args;
      rows.push([
        inlineCode(`colonnade_${name}`),
        kind,
        labels.map(inlineCode).join(', '),
        help.replace(/\.?$/u, ''),
      ]);
      // `createMetrics` has already registered the metrics of flows.
      return name.startsWith('flow_') ? (undefined as R) : create(...args);
    };
  const metrics = {
    ...realMetrics,
    counter: withRecording('counter', realMetrics.counter),
    gauge: withRecording('gauge', realMetrics.gauge),
    histogram: withRecording('histogram', realMetrics.histogram),
  } as Metrics;
  register(silentLogger, metrics);
  return rows;
}

const silentLogger = new Proxy({}, { get: () => () => undefined }) as Logger;
