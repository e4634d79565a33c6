import { type DestinationStream, type Logger as PinoLogger, pino } from 'pino';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { createFlowHealthRegistry, type FlowHealthRegistry, type MetricFactory } from './flow.ts';
import { addProcessMetrics } from './process-metrics.ts';
import { getCurrentTraceId } from './spans.ts';

export type Logger = PinoLogger;
export const LOG_LEVELS = ['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'silent'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** Fields that are redacted from logs, down to three levels of nesting. */
const SECRET_FIELDS = [
  'value',
  'token',
  'password',
  'authorization',
  'secret',
  'kek',
  'dek',
  'grant',
  'cookie',
  'pillar',
];

/**
 * Creates a JSON lines logger. Keep messages constant and put data in fields, where it can be redacted. Errors are
 * reduced to their code, message and stack, because a library's error may carry the request that failed.
 */
export function createLogger(options: {
  service: string;
  level: LogLevel;
  destination?: DestinationStream;
}): Logger {
  const paths = SECRET_FIELDS.flatMap((field) => [field, `*.${field}`, `*.*.${field}`]);
  return pino(
    {
      level: options.level,
      base: { service: options.service },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      mixin: () => ({ trace_id: getCurrentTraceId() }),
      redact: { paths, censor: '[redacted]' },
      serializers: { err: describeError },
    },
    options.destination ?? openLogDestination(1),
  );
}

/** Lines that can't be written yet are buffered up to this size, and any more are dropped. */
const MAX_BUFFERED_BYTES = 64 * 1024 * 1024;

/** Opens standard output or standard error for logging. A full disk neither crashes the process nor blocks its exit. */
export function openLogDestination(fd: 1 | 2): DestinationStream {
  const destination = pino.destination({ dest: fd, sync: false, maxLength: MAX_BUFFERED_BYTES });
  let isFailing = false;
  destination.on('error', () => {
    isFailing = true;
  });
  destination.on('write', () => {
    isFailing = false;
  });
  // pino calls this on exit, and would retry a failing write forever.
  const flushSync = destination.flushSync.bind(destination);
  destination.flushSync = () => (isFailing ? undefined : flushSync());
  return destination;
}

function describeError(error: unknown): object {
  if (!(error instanceof Error)) return { message: 'not an error', type: typeof error };
  const code = 'code' in error ? String(error.code) : undefined;
  const cause = error.cause === undefined ? undefined : describeError(error.cause);
  return { type: error.name, code, message: error.message, stack: error.stack, cause };
}

/** The metrics of one service. Names get the prefix `colonnade_`; labels must stay low in cardinality. */
export type Metrics = FlowHealthRegistry &
  MetricFactory & {
    /** Creates a histogram of durations in seconds. */
    histogram<L extends string>(
      name: string,
      help: string,
      labels: readonly L[],
      bucketsSeconds?: readonly number[],
    ): Histogram<L>;
    render(): Promise<string>;
    readonly contentType: string;
  };

/** Adds up the series of a counter that have the given labels. */
export async function sumCounter<L extends string>(
  counter: Counter<L>,
  labelFilter: Partial<Record<L, string>> = {},
): Promise<number> {
  const names = Object.keys(labelFilter) as L[];
  return (await counter.get()).values
    .filter(({ labels }) => names.every((name) => labels[name] === labelFilter[name]))
    .reduce((total, { value }) => total + value, 0);
}

const BUCKETS_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export function createMetrics(service: string): Metrics {
  const registry = new Registry();
  registry.setDefaultLabels({ service });
  let processMetrics: Promise<void> | undefined;
  const registers = [registry];
  const addPrefix = (name: string) => `colonnade_${name}`;
  const meters: Omit<Metrics, keyof FlowHealthRegistry> = {
    counter: (name, help, labels) =>
      new Counter({ name: addPrefix(name), help, labelNames: [...labels], registers }),
    gauge: (name, help, labels) =>
      new Gauge({ name: addPrefix(name), help, labelNames: [...labels], registers }),
    histogram: (name, help, labels, buckets = BUCKETS_SECONDS) =>
      new Histogram({
        name: addPrefix(name),
        help,
        labelNames: [...labels],
        buckets: [...buckets],
        registers,
      }),
    async render() {
      processMetrics ??= addProcessMetrics(registry);
      await processMetrics;
      return await registry.metrics();
    },
    contentType: registry.contentType,
  };
  return { ...meters, ...createFlowHealthRegistry(meters) };
}
