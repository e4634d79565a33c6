import { buildMaxPanel, buildP99Panel, buildRatePanel, type Panel } from './grafana.ts';

const JOB_SELECTOR = '{job=~"colonnade.*"}';

/** Counts findings once, however many processes report them. Without a running examiner, it has no value. */
const countFindings = (series: string): string =>
  `count(max by (check, about) (${series})) or 0 * max(colonnade_health_examinations_total > 0)`;

const HEALTH_PANELS: readonly Panel[] = [
  {
    row: 'Current health',
    title: 'Failing now',
    description: 'Problems that have stopped some work. "colonnade health" explains them.',
    expr: countFindings('colonnade_health_problem == 2'),
    colors: { red: 1 },
  },
  {
    title: 'Failing soon',
    description: 'Problems that will stop some work unless someone acts.',
    expr: countFindings('colonnade_health_problem == 1'),
    colors: { orange: 1 },
  },
  {
    title: 'Warnings',
    description: 'Findings that deserve a look although all work succeeds.',
    expr: countFindings('colonnade_health_warning'),
    colors: { yellow: 1 },
  },
  {
    title: 'Processes down',
    description: 'Processes that Prometheus cannot scrape.',
    expr: `sum(1 - up${JOB_SELECTOR})`,
    colors: { red: 1 },
  },
  {
    title: 'Fullest stream',
    description: 'A full stream refuses messages.',
    unit: 'percentunit',
    expr: 'max(colonnade_health_used_ratio{check="stream"})',
    colors: { orange: 0.7, red: 0.95 },
  },
  {
    title: 'Subscribers with dead letters',
    description: '"colonnade events dead --subscriber SERVICE" lists the events.',
    expr: countFindings('colonnade_health_problem{check="dead_letters"}'),
    colors: { orange: 1 },
  },
].map((panel) => ({ unit: 'short', groupBy: '', noValue: 'Unknown', ...panel }));

const EVENT_PANELS: readonly Panel[] = [
  {
    row: 'Events by service',
    ...buildRatePanel('Published', 'colonnade_api_events_published_total', 'publisher'),
    description: 'Events that were stored, without duplicates.',
  },
  {
    ...buildRatePanel('Refused', 'colonnade_api_events_refused_total', 'publisher'),
    description: 'Events that were refused over HTTP or NATS, including dropped plain publishes.',
  },
  buildRatePanel('Refused, by reason', 'colonnade_api_events_refused_total', 'reason'),
  {
    ...buildRatePanel('Delivered', 'colonnade_api_events_delivered_total', 'subscriber'),
    description: "Events that reached the subscriber's inbox.",
  },
  {
    ...buildRatePanel('Dead letters', 'colonnade_api_events_dead_total', 'subscriber'),
    description: 'Events that the subscriber did not acknowledge in any attempt.',
  },
  buildMaxPanel('Inbox usage', 'colonnade_health_used_ratio{check="inbox"}', 'about', 'percentunit'),
].map((panel) => ({ noValue: 'None', ...panel }));

/** The charts of each dashboard, laid out three per row. */
export const DASHBOARDS: Readonly<Record<string, readonly Panel[]>> = {
  overview: [
    ...HEALTH_PANELS,
    ...EVENT_PANELS,
    {
      row: 'Pillars, audit and expirations',
      ...buildRatePanel('Merges', 'colonnade_merger_requests_total{code="ok"}', 'instance'),
    },
    buildRatePanel('Merges refused or failed', 'colonnade_merger_requests_total{code!="ok"}', 'code'),
    buildP99Panel('Merge duration', 'colonnade_merger_request_seconds', 'instance'),
    buildRatePanel('HTTP requests', 'colonnade_api_http_requests_total', 'status'),
    buildMaxPanel(
      'Age of the oldest unpublished event',
      'colonnade_api_outbox_oldest_age_seconds',
      'service',
      's',
    ),
    buildRatePanel('Generations', 'colonnade_generations_total', 'status'),
    buildMaxPanel(
      'Audit backlog, share of limit',
      'colonnade_audit_sink_backlog_ratio',
      'backend',
      'percentunit',
    ),
    buildMaxPanel('Pending audit records', 'colonnade_audit_sink_lag', 'backend', 'short'),
    buildMaxPanel(
      'Certificates expire in',
      'colonnade_tls_certificate_expiry_seconds - time()',
      'ingresstls',
      's',
    ),
    {
      ...buildMaxPanel('Tokens expire in', 'colonnade_api_token_expiry_seconds - time()', 'token', 's'),
      noValue: 'None within 14 days',
    },
    buildMaxPanel('Stream, inbox and disk usage', 'colonnade_health_used_ratio', 'about', 'percentunit'),
    buildMaxPanel(
      'Time until internal certificates, tokens and the backup expire',
      'colonnade_health_expiry_seconds - time()',
      'about',
      's',
    ),
  ],
  services: [
    {
      ...buildRatePanel('Processor', `process_cpu_seconds_total${JOB_SELECTOR}`, 'service'),
      unit: 'percentunit',
    },
    buildMaxPanel('Memory', `process_resident_memory_bytes${JOB_SELECTOR}`, 'service', 'bytes'),
    buildMaxPanel('Event loop lag, p99', `nodejs_eventloop_lag_p99_seconds${JOB_SELECTOR}`, 'service', 's'),
    buildP99Panel('pillar-api: requests', 'colonnade_api_http_request_seconds', 'route'),
    buildP99Panel('pillar-merger: store reads', 'colonnade_merger_estate_read_seconds', 'instance'),
    buildRatePanel('pillar-merger: cache misses', 'colonnade_merger_estate_pieces_total', 'instance'),
    buildRatePanel('crypto-kms: requests', 'colonnade_kms_requests_total', 'code'),
    buildP99Panel('crypto-kms: requests', 'colonnade_kms_request_seconds', 'endpoint'),
    buildMaxPanel('crypto-kms: encryptions per key', 'colonnade_kms_key_encryptions', 'kid', 'short'),
    buildP99Panel('Time to store an audit record in NATS', 'colonnade_audit_store_seconds', 'service'),
    buildP99Panel(
      'audit-sink: delay from stream to backend',
      'colonnade_audit_sink_delay_seconds',
      'backend',
    ),
    buildRatePanel('audit-sink: records', 'colonnade_audit_sink_events_total', 'outcome'),
    buildRatePanel('hook-runner: hooks', 'colonnade_hooks_total', 'status'),
    buildP99Panel('hook-runner: generation steps', 'colonnade_generation_step_seconds', 'step'),
    buildRatePanel('tls-rotator: passes', 'colonnade_tls_passes_total', 'outcome'),
  ],
};
