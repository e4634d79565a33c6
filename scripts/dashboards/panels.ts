import { highest, type Panel, p99, rate } from './grafana.ts';

const OURS = '{job=~"colonnade.*"}';

/** The charts of each dashboard, laid out three per row. */
export const DASHBOARDS: Readonly<Record<string, readonly Panel[]>> = {
  overview: [
    rate('Merges', 'colonnade_merger_requests_total{code="ok"}', 'instance'),
    rate('Merges refused or failed', 'colonnade_merger_requests_total{code!="ok"}', 'code'),
    p99('Merge duration', 'colonnade_merger_request_seconds', 'instance'),
    rate('HTTP requests', 'colonnade_api_http_requests_total', 'status'),
    highest('Age of the oldest unpublished event', 'colonnade_api_outbox_oldest_age_seconds', 'service', 's'),
    rate('Generations', 'colonnade_generations_total', 'status'),
    highest('Audit backlog, share of limit', 'colonnade_audit_sink_backlog_ratio', 'backend', 'percentunit'),
    highest('Pending audit records', 'colonnade_audit_sink_lag', 'backend', 'short'),
    highest('Certificates expire in', 'colonnade_tls_certificate_expiry_seconds - time()', 'ingresstls', 's'),
    highest('Tokens expire in', 'colonnade_api_token_expiry_seconds - time()', 'token', 's'),
    highest('Stream, inbox and disk usage', 'colonnade_health_used_ratio', 'about', 'percentunit'),
    highest(
      'Time until internal certificates, tokens and the backup expire',
      'colonnade_health_expiry_seconds - time()',
      'about',
      's',
    ),
  ],
  services: [
    { ...rate('Processor', `process_cpu_seconds_total${OURS}`, 'service'), unit: 'percentunit' },
    highest('Memory', `process_resident_memory_bytes${OURS}`, 'service', 'bytes'),
    highest('Event loop lag, p99', `nodejs_eventloop_lag_p99_seconds${OURS}`, 'service', 's'),
    p99('pillar-api: requests', 'colonnade_api_http_request_seconds', 'route'),
    p99('pillar-merger: store reads', 'colonnade_merger_estate_read_seconds', 'instance'),
    rate('pillar-merger: cache misses', 'colonnade_merger_estate_pieces_total', 'instance'),
    rate('crypto-kms: requests', 'colonnade_kms_requests_total', 'code'),
    p99('crypto-kms: requests', 'colonnade_kms_request_seconds', 'endpoint'),
    highest('crypto-kms: encryptions per key', 'colonnade_kms_key_encryptions', 'kid', 'short'),
    p99('Time to store an audit record in NATS', 'colonnade_audit_store_seconds', 'service'),
    p99('audit-sink: delay from stream to backend', 'colonnade_audit_sink_delay_seconds', 'backend'),
    rate('audit-sink: records', 'colonnade_audit_sink_events_total', 'outcome'),
    rate('hook-runner: hooks', 'colonnade_hooks_total', 'status'),
    p99('hook-runner: generation steps', 'colonnade_generation_step_seconds', 'step'),
    rate('tls-rotator: passes', 'colonnade_tls_passes_total', 'outcome'),
  ],
};
