import type { HealthProblem } from './http/overview.ts';

type HealthCheck = {
  kind: HealthProblem['kind'];
  /** The check's alert in infra/monitoring/alerts.yaml. `npm run generate` adds any rules that the file lacks. */
  alert: string;
  /** The alert's summary. `@` is a placeholder for the affected object. */
  summary: string;
};

/**
 * The conditions that can bring an installation down. This list defines the lines of `colonnade health`, the `check`
 * label of its metrics, and the alert rules.
 */
export const HEALTH_CHECKS = {
  service: { kind: 'service', alert: 'PartDoesNotAnswer', summary: '@ is not responding.' },
  host: { kind: 'service', alert: 'HostLacksServices', summary: 'Services on host @ are not responding.' },
  leaders: { kind: 'service', alert: 'SeveralLeaders', summary: 'More than one @ is acting as leader.' },
  silent_master: {
    kind: 'service',
    alert: 'MasterIsSilent',
    summary: 'Master @ has stopped requesting pillars.',
  },
  bridge_key: {
    kind: 'service',
    alert: 'BridgeKeyIsOutdated',
    summary: 'Master @ uses an old or unknown bridge key.',
  },
  issuer: { kind: 'service', alert: 'IssuerIsUnusable', summary: 'Sign-in through @ fails.' },
  disk: { kind: 'service', alert: 'DiskFills', summary: 'The disk used by @ is nearly full.' },
  backup: { kind: 'service', alert: 'BackupIsOld', summary: 'The last backup of the @ is over a week old.' },
  root_key: {
    kind: 'service',
    alert: 'RootKeyIsAtRisk',
    summary: 'crypto-kms on @ may not get its root key at the next start.',
  },
  provisioned: { kind: 'stream', alert: 'StreamIsMissing', summary: '@ is missing from NATS.' },
  storing: { kind: 'stream', alert: 'NatsStoresNothing', summary: 'NATS cannot store messages in @.' },
  stream: { kind: 'stream', alert: 'StreamFills', summary: 'The stream @ is filling up.' },
  copies: { kind: 'stream', alert: 'CopiesAreLost', summary: 'Stream replicas are missing from the @.' },
  reader: { kind: 'stream', alert: 'ReaderIsBehind', summary: 'The reader @ has stopped, or is far behind.' },
  outbox: { kind: 'stream', alert: 'EventsWait', summary: 'Events are stuck in the @.' },
  inbox: { kind: 'stream', alert: 'InboxFills', summary: 'The inbox of @ is nearly full.' },
  dead_letters: { kind: 'stream', alert: 'SubscriberHasDeadLetters', summary: '@ has dead letters.' },
  webhook: { kind: 'stream', alert: 'WebhookFails', summary: 'The webhook of @ is not receiving events.' },
  hook: { kind: 'hook', alert: 'HookFails', summary: 'A hook of @ failed.' },
  failed_events: {
    kind: 'hook',
    alert: 'EventHooksFail',
    summary: 'Hooks failed for some events (status: @).',
  },
  generation: { kind: 'generation', alert: 'GenerationFails', summary: 'The @ generation failed.' },
  references: {
    kind: 'service',
    alert: 'ReferencesAreBroken',
    summary: 'Some @ get no pillar because of broken references.',
  },
  merges: {
    kind: 'service',
    alert: 'MergesFailOnData',
    summary: 'Some @ get no pillar because their merges fail.',
  },
  salt_box: {
    kind: 'service',
    alert: 'SaltBoxStillAnswers',
    summary: 'Something other than pillar-merger is listening on @.',
  },
  emergency: {
    kind: 'service',
    alert: 'EmergencyIsUnacknowledged',
    summary: 'Emergency write @ has not been acknowledged.',
  },
  approvers: {
    kind: 'service',
    alert: 'ProtectionLacksApprovers',
    summary: 'Protection @ has too few usable approvers.',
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
    summary: 'The rotation of @ needs manual intervention.',
  },
  token: { kind: 'token', alert: 'TokenExpires', summary: 'The token @ expires within 14 days.' },
  master_token: {
    kind: 'token',
    alert: 'MasterTokenExpires',
    summary: 'The token @ expires within 14 days.',
  },
} as const satisfies Record<string, HealthCheck>;

export type HealthCheckName = keyof typeof HEALTH_CHECKS;

/** The advice that `health`, `status` and `doctor` give when NATS cannot store messages. */
export const RESTART_NATS =
  'Its disk is or was full. Free space, then restart nats-server: "systemctl restart colonnade-nats".';

/** Returns advice on enlarging a stream, for each kind of installation. */
export function adviseMoreSpace(stream: 'events' | 'audit'): string {
  const setting = `${stream.toUpperCase()}_MAX_MIB for "colonnade start" or "node lib/provision.cjs streams"`;
  return `For more space, raise ${setting}, or streams.${stream}_mib in colonnade.yaml.`;
}
