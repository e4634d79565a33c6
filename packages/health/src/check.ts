import type { HealthProblem } from '../http/overview.ts';

/** The sources that the checks read, and their names in messages. */
export const EVIDENCE_SOURCES = {
  nats: 'NATS',
  vitals: "the services' own reports",
  streams: "NATS's streams",
  store: 'the store',
  exchange: 'the exchange',
  'hook-runner': 'hook-runner',
  'tls-rotator': 'tls-rotator',
} as const;
export type EvidenceSource = keyof typeof EVIDENCE_SOURCES;

export type HealthCheckDefinition = {
  kind: HealthProblem['kind'];
  /** While any of this is missing, `health` says that the check's result is unknown. */
  needs: readonly EvidenceSource[];
  /** The thresholds. A name's ending gives its unit: `Ms`, `Bytes`, `Share` (from 0 to 1), or else a count. */
  limits?: Readonly<Record<string, number>>;
  /**
   * Completes "reports a problem when" in docs/reference/health.md. It is Markdown, in which `{name}` stands for one of
   * the limits.
   */
  when: string;
  /** The check's alert, which `npm run generate` writes to infra/monitoring/alerts.yaml. */
  alert: string;
  /** The alert's summary. `@` is a placeholder for the affected object. */
  summary: string;
  /** For an alert that reads a service's own metric instead of `health_problem`. `label` names the affected object. */
  rule?: { expr: string; label?: string; severity: 'warning' | 'critical'; runbook: string };
};

const DAY_MS = 86_400_000;
const INGRESS_WARNING_MS = 21 * DAY_MS;

/** A labeled counter does not exist until its first event, which `increase()` alone would miss. */
const buildIncreaseExpr = (counter: string) =>
  `increase(${counter}[15m]) > 0 or (${counter} > 0 unless ${counter} offset 15m)`;

/**
 * The conditions that can bring an installation down. This list defines the lines of `colonnade health`, the `check`
 * label of its metrics, the alert rules and the manual's table.
 */
export const HEALTH_CHECKS = {
  service: {
    kind: 'service',
    needs: ['nats'],
    limits: { inboxMissingMs: 30_000 },
    when: "any of these is true:<br>• a required service, [an optional one that has run before](../operate/monitoring.md#what-should-be-running), NATS, the exchange, an inbox or the store isn't responding<br>• there are subscriptions but no exchange<br>• an inbox has been missing for {inboxMissingMs}<br>• a merger can't use [Salt.Box's Redis](../salt/salt-box.md#if-the-master-times-out)<br>• a merger has been unable to use the bridge's Redis for 15 seconds, which is urgent if no other merger can",
    alert: 'PartDoesNotAnswer',
    summary: '@ is not responding.',
  },
  unknown: {
    kind: 'service',
    needs: [],
    when: 'a check lacks the evidence that it needs, and no other problem explains why',
    alert: 'EvidenceIsMissing',
    summary: 'Some health checks cannot read @.',
  },
  host: {
    kind: 'service',
    needs: ['vitals', 'streams'],
    when: "a host or one of its services isn't responding. `health` lists what has stopped, and marks it urgent if no other host does that work. This check covers only hosts managed by `colonnade deploy`",
    alert: 'HostLacksServices',
    summary: 'Services on host @ are not responding.',
  },
  instances: {
    kind: 'service',
    needs: ['streams'],
    when: 'a service has fewer pods than `colonnade deploy` asked Kubernetes for. Scaling down to that number is fine',
    alert: 'TooFewInstances',
    summary: '@ has too few processes.',
  },
  ready: {
    kind: 'service',
    needs: ['vitals'],
    limits: { forMs: 15_000 },
    when: 'a process is running, but has not been ready for {forMs}. This is urgent if no other process of the service is ready',
    alert: 'ServiceIsNotReady',
    summary: '@ is running but not ready.',
  },
  member: {
    kind: 'service',
    needs: ['vitals'],
    limits: { workingShare: 0.5 },
    when: "a MongoDB member, a Redis server or a Sentinel doesn't work, or some host can't reach it. This is urgent if no Redis server works, or if no more than {workingShare} of the MongoDB members or of the Sentinels do",
    alert: 'MemberIsDown',
    summary: 'The member @ does not work.',
  },
  clock: {
    kind: 'service',
    needs: ['vitals'],
    limits: { skewMs: 2000, urgentMs: 30_000 },
    when: "a host's clock differs from the others by more than {skewMs}. This is urgent above {urgentMs}",
    alert: 'ClockIsWrong',
    summary: 'The clock of @ disagrees with the other hosts.',
  },
  leaders: {
    kind: 'service',
    needs: ['vitals'],
    when: 'more than one hook-runner is acting as leader, so minions can miss refreshes or get outdated pillars',
    alert: 'SeveralLeaders',
    summary: 'More than one @ is acting as leader.',
  },
  silent_master: {
    kind: 'service',
    needs: ['store'],
    when: "a master with minions hasn't received a pillar for `MASTER_SILENCE_S` (a day by default), because it has stopped asking or is being refused",
    alert: 'MasterIsSilent',
    summary: 'Master @ has stopped requesting pillars.',
  },
  master_reports: {
    kind: 'service',
    needs: ['store'],
    limits: { silentMs: 300_000, forgottenMs: 7 * DAY_MS },
    when: 'a master that used to [report](bridge.md#reports) has not done so for {silentMs}, while Colonnade could listen. This is urgent if it receives no pillars either. If the master otherwise works, a silent host is forgotten after {forgottenMs}',
    alert: 'MasterStoppedReporting',
    summary: 'Master @ has stopped reporting.',
  },
  master_fault: {
    kind: 'service',
    needs: ['store'],
    limits: { recentMs: 300_000 },
    when: "a host's latest report, within {recentMs}, shows a fault in a master's options, token, identity, inventory token or clock",
    alert: 'MasterReportsFault',
    summary: 'Master @ reports that it cannot get pillars.',
  },
  locked_out: {
    kind: 'service',
    needs: ['vitals', 'store'],
    limits: { pastMs: DAY_MS, servedMs: 60_000 },
    when: "Redis has refused a master's user within {pastMs}, and the master has received no pillar since then or in the last {servedMs}. A missing permission is urgent. A wrong password, or a missing or disabled user, is only a warning, because anyone who can reach Redis can cause the same refusal",
    alert: 'MasterIsLockedOut',
    summary: 'Redis refuses the user of master @.',
  },
  bridge_key: {
    kind: 'service',
    needs: ['vitals'],
    when: "a master uses an [old bridge key](../salt/sealed-bridge.md#rotate-the-key). This is urgent if a merger doesn't have the key, because the master then gets no pillars",
    alert: 'BridgeKeyIsOutdated',
    summary: 'Master @ uses an old or unknown bridge key.',
  },
  issuer: {
    kind: 'service',
    needs: ['vitals'],
    when: "pillar-api or crypto-kms can't read the configuration or keys of a [sign-in issuer](../security/sign-in.md#reach-the-issuer), or the issuer reports a different address than the one in `sign_in`",
    alert: 'IssuerIsUnusable',
    summary: 'Sign-in through @ fails.',
  },
  disk: {
    kind: 'service',
    needs: ['vitals', 'store'],
    limits: { usedShare: 0.7, freeBytes: 2 * 1024 ** 3 },
    when: "the disk used by the SQLite store, MongoDB's primary, the audit log, crypto-kms or hook-runner is {usedShare} full and has less than {freeBytes} free",
    alert: 'DiskFills',
    summary: 'The disk used by @ is nearly full.',
  },
  backup: {
    kind: 'service',
    needs: ['streams'],
    limits: { ageMs: 8 * DAY_MS },
    when: 'the last `backup create` was at least {ageMs} ago. This check applies only if you installed with `colonnade deploy`',
    alert: 'BackupIsOld',
    summary: 'The last backup of the @ is over a week old.',
  },
  root_key: {
    kind: 'service',
    needs: ['vitals'],
    when: "crypto-kms's [regular check of the root key's protector](../security/root-key.md#regular-checks) failed, or its OpenBao token is about to expire. Fix this before you restart crypto-kms",
    alert: 'RootKeyIsAtRisk',
    summary: 'crypto-kms on @ may not get its root key at the next start.',
  },
  restart: {
    kind: 'service',
    needs: ['vitals'],
    when: 'a key, a certificate, a credentials file or the SQLite store is missing or damaged. [Recover it](../operate/troubleshooting.md#lost-files) before you restart the service',
    alert: 'FilesAreLost',
    summary: 'Do not restart @, because it has lost files that it needs to start.',
  },
  provisioned: {
    kind: 'stream',
    needs: ['streams'],
    when: 'a NATS stream or reader is missing',
    alert: 'StreamIsMissing',
    summary: '@ is missing from NATS.',
  },
  storing: {
    kind: 'stream',
    needs: ['vitals', 'streams'],
    when: "a stream isn't acknowledging messages. After its disk fills up, nats-server stays in this state until you restart it",
    alert: 'NatsStoresNothing',
    summary: 'NATS cannot store messages in @.',
  },
  stream: {
    kind: 'stream',
    needs: ['streams'],
    limits: { usedShare: 0.7, auditShare: 0.1, doctorShare: 0.8 },
    when: 'a stream that refuses messages when full has reached {usedShare}. For `AUDIT`, which is normally almost empty, the threshold is {auditShare}, and `health` estimates when it will be full. For `EVENTS_EXTERNAL`, only unhandled events count. The problem becomes urgent near 80%, because that is the most that one service can use. `doctor` fails above {doctorShare}',
    alert: 'StreamFills',
    summary: 'The stream @ is filling up.',
  },
  copies: {
    kind: 'stream',
    needs: ['streams'],
    when: 'a NATS or exchange server is missing its copies of streams',
    alert: 'CopiesAreLost',
    summary: 'Stream replicas are missing from the @.',
  },
  reader: {
    kind: 'stream',
    needs: ['streams'],
    when: 'a reader has a backlog and nothing is consuming it, or its oldest message is over the limit of `waiting`',
    alert: 'ReaderIsBehind',
    summary: 'The reader @ has stopped, or is far behind.',
  },
  failing: {
    kind: 'service',
    needs: ['vitals'],
    limits: { failures: 3, spanMs: 20_000 },
    when: "something has failed at least {failures} times over {spanMs} or more: a master's merges, HTTP requests with a 5xx response, writes to the store, a reader, an audit backend, a background job, or reloading a file such as a policy or a certificate. The problem shows the last error. It ends 20 to 50 seconds after the last failure, or when retried work succeeds. Requests that are rightly refused don't count",
    alert: 'WorkKeepsFailing',
    summary: 'Work keeps failing: @.',
  },
  waiting: {
    kind: 'stream',
    needs: ['vitals', 'exchange'],
    limits: { ageMs: 300_000 },
    when: "a queue's oldest item has waited more than {ageMs}. Changes may wait an hour for a generation, and events may wait three days in a subscriber's inbox. A hook that runs for a minute past its warning timeout raises the alert too, but is listed under `warnings`",
    alert: 'QueueIsStuck',
    summary: 'Items have waited too long: @.',
  },
  dropping: {
    kind: 'stream',
    needs: ['vitals'],
    when: 'something was lost in the past hour, such as a plain NATS publish, a refresh or an audit record. Only audit records are urgent. Each process counts until an hour passes without a loss, or until it restarts',
    alert: 'ItemsWereDropped',
    summary: 'Items were dropped: @.',
  },
  outbox: {
    kind: 'stream',
    needs: ['store'],
    when: 'an event has been waiting for NATS longer than `OUTBOX_MAX_AGE_MS`',
    alert: 'EventsWait',
    summary: 'NATS is not accepting events. Changes still work, but hooks and generations are delayed.',
    rule: {
      expr: 'max(colonnade_api_outbox_oldest_age_seconds) > 60',
      severity: 'warning',
      runbook: 'docs/operate/troubleshooting.md#nats',
    },
  },
  inbox: {
    kind: 'stream',
    needs: ['store', 'exchange'],
    limits: { usedShare: 0.7 },
    when: "a subscriber's inbox is {usedShare} full",
    alert: 'InboxFills',
    summary: 'The inbox of @ is nearly full.',
  },
  dead_letters: {
    kind: 'stream',
    needs: ['store', 'exchange'],
    when: 'a subscriber has dead letters',
    alert: 'SubscriberHasDeadLetters',
    summary: '@ has dead letters.',
  },
  webhook: {
    kind: 'stream',
    needs: ['store', 'exchange'],
    limits: { failingMs: 300_000, waitMs: 120_000 },
    when: "a subscriber's webhook isn't in `WEBHOOK_ORIGINS`, has been failing for {failingMs}, or is paused for {failingMs} or more. It is also reported, but not as urgent, if it fails while an event has been waiting for {waitMs}",
    alert: 'WebhookFails',
    summary: 'The webhook of @ is not receiving events.',
  },
  hook: {
    kind: 'hook',
    needs: ['hook-runner'],
    limits: { pastMs: DAY_MS },
    when: "a hook failed within the last {pastMs} and hasn't succeeded since, or an event's folder is unreadable. A deletion hook counts only if it can't be started, or exits with 126 or 127",
    alert: 'HookFails',
    summary: 'A hook of @ failed.',
    rule: {
      expr: buildIncreaseExpr('colonnade_hooks_total{status=~"error|killed|unknown"}'),
      label: 'event',
      severity: 'warning',
      runbook: 'docs/operate/troubleshooting.md#hook-runner',
    },
  },
  skipped_hook: {
    kind: 'hook',
    needs: ['vitals'],
    when: "an event's folder has a program that hook-runner may not execute, or a link to nothing, or a folder with hooks is named like an event but misspelled. If the event's hooks can't veto, this raises the alert but is listed under `warnings`",
    alert: 'HookIsSkipped',
    summary: 'The hook @ is skipped, because it is not executable or its folder is misspelled.',
  },
  failed_events: {
    kind: 'hook',
    needs: ['hook-runner'],
    when: "the hooks for a service's event failed, and no retry has succeeded. An abandoned event is reported for `HOOKS_HISTORY_DAYS`",
    alert: 'EventHooksFail',
    summary: 'Hooks failed for some events (status: @).',
  },
  generation: {
    kind: 'generation',
    needs: ['hook-runner'],
    when: 'the last generation failed. If `rejected` already names its minions, only the metric and the alert report it',
    alert: 'GenerationFails',
    summary: 'A generation failed.',
    rule: {
      expr: buildIncreaseExpr('colonnade_generations_total{status="failed"}'),
      severity: 'warning',
      runbook: 'docs/automation/generations.md#failures',
    },
  },
  references: {
    kind: 'service',
    needs: ['store'],
    when: 'a [reference is broken](../pillars/effects.md#find-broken-references) for a minion, or would be for a new one',
    alert: 'ReferencesAreBroken',
    summary: 'Some @ get no pillar because of broken references.',
  },
  merges: {
    kind: 'service',
    needs: ['store'],
    when: "a minion's [merge failed](../pillars/effects.md#find-merges-that-fail) because of its data",
    alert: 'MergesFailOnData',
    summary: 'Some @ get no pillar because their merges fail.',
  },
  failed_minions: {
    kind: 'service',
    needs: ['store'],
    limits: { failedMs: 86_400_000 },
    when: "a [minion's last request](../pillars/minions.md#does-every-minion-have-its-current-pillar) or inventory was refused within {failedMs}. If it failed in an outage, or the data has changed since, this is only a warning to refresh the minion. The first `forbidden` for a new pillarenv counts as a typo, and is reported only if the minion asks for it again",
    alert: 'MinionsGotNoPillar',
    summary: 'Some minions got no pillar at their last request (@).',
  },
  unregistered: {
    kind: 'service',
    needs: ['store'],
    limits: { failingMs: 60_000, recentMs: 7_200_000, pastMs: DAY_MS },
    when: 'a new minion got no pillar within {recentMs}, and either its master is full or it has kept failing for {failingMs}. Other failures, and minions that their master is set to refuse, are listed under `warnings` for {pastMs}',
    alert: 'NewMinionsGetNoPillar',
    summary: 'New minions of master @ get no pillar.',
  },
  rejected: {
    kind: 'generation',
    needs: ['store'],
    when: "a minion's latest policies were vetoed or didn't compile, however long ago",
    alert: 'PoliciesAreRejected',
    summary: 'Some @ keep their old policies.',
  },
  minion_states: {
    kind: 'service',
    needs: ['store'],
    limits: { overdueMs: 120_000, unreportedMs: 60_000 },
    when: "the states of minions are unknown, because pillar-merger, hook-runner, NATS's configuration or MongoDB's role is from an earlier release, changes have waited {overdueMs} for a generation to start, or hook-runner's reports have been missing for {unreportedMs}",
    alert: 'MinionStatesAreUnknown',
    summary: 'The states of @ are unknown.',
  },
  salt_box: {
    kind: 'service',
    needs: ['vitals'],
    when: "[Salt.Box's channel](../salt/salt-box.md#answer-a-saltbox-master) has more subscribers than there are mergers, so minions can get Salt.Box's old pillars",
    alert: 'SaltBoxStillAnswers',
    summary: 'Something other than pillar-merger is listening on @.',
  },
  emergency: {
    kind: 'service',
    needs: ['store'],
    when: 'someone made an [emergency write](../pillars/protection.md#in-an-emergency) that no other approver has acknowledged',
    alert: 'EmergencyIsUnacknowledged',
    summary: 'Emergency write @ has not been acknowledged.',
  },
  approvers: {
    kind: 'service',
    needs: ['store'],
    when: 'a protection has too few [usable approvers](../pillars/protection.md#who-is-a-second-person)',
    alert: 'ProtectionLacksApprovers',
    summary: 'Protection @ has too few usable approvers.',
  },
  generated: {
    kind: 'service',
    needs: ['store'],
    when: "a [generated value](../pillars/generated.md#overdue-values) is due but can't be generated. This is urgent if a minion has no value, or its certificate has expired",
    alert: 'GeneratedValueIsOverdue',
    summary: 'A generated value of @ is overdue.',
  },
  own_certificate: {
    kind: 'certificate',
    needs: ['vitals'],
    limits: {
      leftMs: 14 * DAY_MS,
      leftShare: 0.25,
      urgentMs: 7 * DAY_MS,
      urgentShare: 0.1,
      doctorMs: 30 * DAY_MS,
      noticeMs: 180 * DAY_MS,
    },
    when: 'a CA, or the certificate of NATS, the exchange, MongoDB, Redis, the proxy or the audit ingest, has {leftMs} or {leftShare} of its lifetime left, whichever is less. This is urgent at {urgentMs} or {urgentShare}. `doctor` fails at {doctorMs} or {leftShare}, and always at {doctorMs} for a CA. The CA of `deploy` is listed under `warnings` from {noticeMs}',
    alert: 'OwnCertificateExpires',
    summary: 'The certificate @ expires within 14 days.',
  },
  ingress_certificate: {
    kind: 'certificate',
    needs: ['tls-rotator'],
    limits: { leftMs: INGRESS_WARNING_MS, leftShare: 0.25, urgentMs: 7 * DAY_MS, urgentShare: 0.1 },
    when: 'a certificate in the source that tls-rotator last accepted has {leftMs} or {leftShare} of its lifetime left, whichever is less. This is urgent at {urgentMs} or {urgentShare}',
    alert: 'CertificateExpires',
    summary: 'The certificate of @ expires within 21 days.',
    rule: {
      expr: `colonnade_tls_certificate_expiry_seconds - time() < ${INGRESS_WARNING_MS / 1000} unless colonnade_tls_certificate_warning_seconds > time()`,
      label: 'ingresstls',
      severity: 'warning',
      runbook: 'docs/automation/tls-rotation.md',
    },
  },
  rotation: {
    kind: 'certificate',
    needs: ['tls-rotator'],
    limits: { unfinishedMs: 3_600_000 },
    when: 'an IngressTLS is [`Degraded`](../automation/tls-rotation.md#status), or has been unfinished for {unfinishedMs}, which raises `TlsRotationStuck` instead. `health` ignores one that is paused or waiting for its certificate to become valid. If `Degraded` has the reason `ExpiresSoon`, `health` reports it under `ingress_certificate` instead, and this alert waits until that is urgent',
    alert: 'TlsRotationNeedsYou',
    summary: 'The rotation of @ waits for a person.',
    rule: {
      expr: 'colonnade_tls_condition{type="Degraded"} == 1 unless ignoring (type) colonnade_tls_certificate_urgent_seconds > time()',
      label: 'ingresstls',
      severity: 'critical',
      runbook: 'docs/operate/troubleshooting.md#tls-rotation',
    },
  },
  token: {
    kind: 'token',
    needs: ['store'],
    limits: { leftMs: 14 * DAY_MS, doctorMs: 30 * DAY_MS },
    when: 'an API token expires within {leftMs}. Tokens issued for {leftMs} or less are ignored. `doctor` fails at {doctorMs}',
    alert: 'TokenExpires',
    summary: 'The token @ expires within 14 days.',
    rule: {
      expr: 'max by (token) (colonnade_api_token_expiry_seconds)',
      label: 'token',
      severity: 'warning',
      runbook: 'docs/security/access.md#create-and-revoke-a-token',
    },
  },
  expired_token: {
    kind: 'token',
    needs: ['store'],
    limits: { pastMs: DAY_MS },
    when: "an expired API token was presented within {pastMs}, and hasn't been deleted. Sign-ins don't count",
    alert: 'ExpiredTokenIsInUse',
    summary: 'The token @ has expired, but is still in use.',
  },
  master_token: {
    kind: 'token',
    needs: ['vitals', 'store'],
    limits: { leftMs: 14 * DAY_MS },
    when: 'a token that a Salt master used in the last day expires within {leftMs}',
    alert: 'MasterTokenExpires',
    summary: 'The token @ expires within 14 days.',
  },
} as const satisfies Record<string, HealthCheckDefinition>;

export type HealthCheckName = keyof typeof HEALTH_CHECKS;

/** The advice that `health`, `status` and `doctor` give when NATS cannot store messages. */
export const RESTART_NATS_ADVICE =
  'Its disk is or was full. Free space, then restart nats-server: "systemctl restart colonnade-nats".';

export const REPLACE_CA_DOCS_LINK = 'docs/operate/routine.md#replace-the-ca';

/** Returns advice on enlarging a stream, for each kind of installation. */
export function getStreamCapacityAdvice(stream: 'events' | 'service_events' | 'audit'): string {
  const setting = `${stream.toUpperCase()}_MAX_MIB for "colonnade start" or "node lib/provision.cjs streams"`;
  return `For more space, raise ${setting}, or streams.${stream}_mib in colonnade.yaml.`;
}
