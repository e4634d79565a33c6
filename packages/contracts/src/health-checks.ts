import type { HealthProblem } from './http/overview.ts';

type HealthCheck = {
  kind: HealthProblem['kind'];
  /** Its alert in infra/monitoring/alerts.yaml. `npm run generate` adds the rules that the file lacks. */
  alert: string;
  /** The alert's summary. `@` stands for what the problem is about. */
  summary: string;
};

/**
 * Everything that can stop an installation. The lines of `colonnade health`, the label `check` of its metrics and the
 * alert rules all come from this list.
 */
export const HEALTH_CHECKS = {
  service: { kind: 'service', alert: 'PartDoesNotAnswer', summary: '@ does not answer pillar-api.' },
  host: { kind: 'service', alert: 'HostLacksServices', summary: 'Services on the host @ do not answer.' },
  leaders: { kind: 'service', alert: 'SeveralLeaders', summary: 'More than one @ leads.' },
  silent_master: {
    kind: 'service',
    alert: 'MasterIsSilent',
    summary: 'The master @ has stopped asking for pillars.',
  },
  disk: { kind: 'service', alert: 'DiskFills', summary: 'The disk of @ is nearly full.' },
  backup: { kind: 'service', alert: 'BackupIsOld', summary: 'The last backup of the @ is over a week old.' },
  provisioned: { kind: 'stream', alert: 'StreamIsMissing', summary: 'NATS lacks @.' },
  storing: { kind: 'stream', alert: 'NatsStoresNothing', summary: 'NATS stores nothing in @.' },
  stream: { kind: 'stream', alert: 'StreamFills', summary: 'The stream @ is filling up.' },
  copies: { kind: 'stream', alert: 'CopiesAreLost', summary: 'Streams lack their copy on @.' },
  reader: { kind: 'stream', alert: 'ReaderIsBehind', summary: 'The reader @ has stopped, or is far behind.' },
  outbox: { kind: 'stream', alert: 'EventsWait', summary: 'Events wait in the @.' },
  inbox: { kind: 'stream', alert: 'InboxFills', summary: 'The inbox of @ is nearly full.' },
  dead_letters: { kind: 'stream', alert: 'SubscriberHasDeadLetters', summary: '@ has dead letters.' },
  webhook: { kind: 'stream', alert: 'WebhookFails', summary: 'The webhook of @ gets no events.' },
  hook: { kind: 'hook', alert: 'HookFails', summary: 'A hook of @ failed.' },
  failed_events: {
    kind: 'hook',
    alert: 'EventHooksFail',
    summary: 'Events are @, because their hooks failed.',
  },
  generation: { kind: 'generation', alert: 'GenerationFails', summary: 'The @ generation failed.' },
  references: {
    kind: 'service',
    alert: 'ReferencesAreBroken',
    summary: 'Broken references keep @ from their pillars.',
  },
  merges: {
    kind: 'service',
    alert: 'MergesFailOnData',
    summary: 'Some @ get no pillar, because their merges fail.',
  },
  emergency: {
    kind: 'service',
    alert: 'EmergencyIsUnacknowledged',
    summary: 'Nobody has acknowledged the write in an emergency @.',
  },
  generated: {
    kind: 'service',
    alert: 'GeneratedValueIsOverdue',
    summary: 'A generated value of @ is overdue.',
  },
  own_certificate: {
    kind: 'certificate',
    alert: 'OwnCertificateExpires',
    summary: 'The certificate @ expires within 14 days.',
  },
  ingress_certificate: { kind: 'certificate', alert: 'CertificateExpires', summary: '@ expires soon.' },
  rotation: {
    kind: 'certificate',
    alert: 'TlsRotationNeedsYou',
    summary: 'The rotation of @ waits for a person.',
  },
  token: { kind: 'token', alert: 'TokenExpires', summary: 'The token @ expires within 14 days.' },
  master_token: {
    kind: 'token',
    alert: 'MasterTokenExpires',
    summary: 'The token @ expires within 14 days.',
  },
} as const satisfies Record<string, HealthCheck>;

export type HealthCheckName = keyof typeof HEALTH_CHECKS;

/** What `health`, `status` and `doctor` advise when NATS stores nothing. */
export const RESTART_NATS =
  'Its disk is or was full. Free space, then restart nats-server: "systemctl restart colonnade-nats".';

/** How to make a stream larger, in each kind of installation. */
export function adviseMoreSpace(stream: 'events' | 'audit'): string {
  const setting = `${stream.toUpperCase()}_MAX_MIB for "colonnade start" or "node lib/provision.cjs streams"`;
  return `For more space, raise ${setting}, or streams.${stream}_mib in colonnade.yaml.`;
}
