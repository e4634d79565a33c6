import type { Finding, HealthCheckName, PartName } from '@colonnade/contracts';

/** The start of a finding's `about` label, and the part that it names. The first match wins. */
const SUBJECTS: readonly (readonly [RegExp, PartName])[] = [
  [/^(AUDIT\/|reader AUDIT\/|audit_backend )webhook$/u, 'audit-webhook'],
  [/^(AUDIT\/|reader AUDIT\/|audit_backend )/u, 'audit-log'],
  [/^(The exchange$|The inbox of |exchange server |inbox |publish )/u, 'exchange'],
  [/^(The store$|MongoDB|store )/u, 'store'],
  [/^(Redis|Sentinel)/u, 'redis'],
  [/^NATS/u, 'nats'],
  [/^(Salt\.Box|merges )/u, 'pillar-merger'],
  [/^(EVENTS|reader |hook )/u, 'hook-runner'],
  [/^rotations /u, 'tls-rotator'],
];
/** Matches `SERVICE`, `SERVICE on HOST` and `FLOW SERVICE`. */
const SERVICE =
  /^(?:\w+ )?(pillar-api|pillar-merger|crypto-kms|hook-runner|audit-sink|tls-rotator)(?: on |$)/u;

/** `by subject` means that the label names the part. `null` marks a check on the estate, or on the whole installation. */
const PART_OF_CHECK: Record<HealthCheckName, PartName | 'by subject' | null> = {
  service: 'by subject',
  unknown: null,
  host: null,
  instances: 'by subject',
  ready: 'by subject',
  member: 'by subject',
  clock: null,
  leaders: 'hook-runner',
  silent_master: 'masters',
  locked_out: 'masters',
  bridge_key: 'masters',
  issuer: 'pillar-api',
  disk: 'by subject',
  backup: null,
  root_key: 'crypto-kms',
  provisioned: 'nats',
  storing: 'nats',
  stream: 'nats',
  copies: 'by subject',
  reader: 'by subject',
  failing: 'by subject',
  waiting: 'by subject',
  dropping: 'by subject',
  outbox: 'pillar-api',
  inbox: 'exchange',
  dead_letters: 'exchange',
  webhook: 'exchange',
  hook: 'hook-runner',
  skipped_hook: 'hook-runner',
  failed_events: 'hook-runner',
  generation: 'hook-runner',
  references: null,
  merges: 'masters',
  failed_minions: 'masters',
  rejected: 'hook-runner',
  minion_states: null,
  salt_box: 'pillar-merger',
  emergency: null,
  approvers: null,
  generated: null,
  own_certificate: null,
  ingress_certificate: 'tls-rotator',
  rotation: 'tls-rotator',
  token: null,
  master_token: 'masters',
};

/** Returns the part that a finding concerns, if it concerns only one. */
export function partOf({ check, about }: Pick<Finding, 'check' | 'about'>): PartName | undefined {
  const part = PART_OF_CHECK[check];
  if (part !== 'by subject') return part ?? undefined;
  const named = SUBJECTS.find(([pattern]) => pattern.test(about))?.[1];
  return named ?? (SERVICE.exec(about)?.[1] as PartName | undefined);
}
