import type { HealthCheck } from './check.ts';
import { approversCheck, emergenciesCheck } from './checks/approvals.ts';
import { auditRetentionCheck } from './checks/audit-retention.ts';
import { backupAgeCheck, failedBackupCheck } from './checks/backup.ts';
import { bridgeCheck } from './checks/bridge.ts';
import { bridgeKeysCheck } from './checks/bridge-keys.ts';
import { changingGrainsCheck } from './checks/changing-grains.ts';
import { corruptStoreCheck } from './checks/corrupt-store.ts';
import { dateJumpCheck } from './checks/date-jumps.ts';
import { disksCheck, storeDiskCheck, unreadablePathsCheck } from './checks/disks.ts';
import { emptySaltKeyListCheck } from './checks/empty-salt-key-list.ts';
import { expiredTokenUseCheck } from './checks/expired-tokens.ts';
import { flowsCheck } from './checks/flows.ts';
import { generatedValuesCheck } from './checks/generated.ts';
import {
  failedEventHooksCheck,
  failedHooksCheck,
  lastGenerationCheck,
  skippedHooksCheck,
} from './checks/hook-problems.ts';
import { ignoredPillarRefreshesCheck } from './checks/ignored-refreshes.ts';
import { inboxesCheck } from './checks/inboxes.ts';
import { installationCheck, replacedInboxesCheck, unreadableSecretsCheck } from './checks/installation.ts';
import { issuersCheck } from './checks/issuers.ts';
import { keptAuditRecordsCheck } from './checks/kept-audit-records.ts';
import { limitUsageCheck } from './checks/limits.ts';
import { lockedOutMastersCheck } from './checks/locked-out-masters.ts';
import { lookupSecretsCheck } from './checks/lookup-secrets.ts';
import { lostFilesCheck } from './checks/lost-files.ts';
import { masterFaultsCheck } from './checks/master-faults.ts';
import { masterHostsCheck } from './checks/master-hosts.ts';
import { masterReportsCheck } from './checks/master-reports.ts';
import { masterSetupCheck } from './checks/master-setup.ts';
import { redisMembersCheck, storeMembersCheck } from './checks/members.ts';
import { mergersCheck } from './checks/mergers.ts';
import {
  failedMinionsCheck,
  rejectedPoliciesCheck,
  unknownMinionStatesCheck,
} from './checks/minion-problems.ts';
import { missingAuditFilesCheck } from './checks/missing-audit-files.ts';
import { natsRestartsCheck } from './checks/nats-restarts.ts';
import { outboxCheck } from './checks/outbox.ts';
import { ownCertificatesCheck } from './checks/own-certificates.ts';
import {
  clockSkewCheck,
  minimumInstancesCheck,
  missingVitalsCheck,
  readinessCheck,
} from './checks/processes.ts';
import { brokenReferencesCheck } from './checks/references.ts';
import { refusedUnregisteredMinionsCheck } from './checks/refused-minions.ts';
import { rehearsalCheck } from './checks/rehearsal.ts';
import { rekeyedMinionsCheck } from './checks/rekeyed-minions.ts';
import { eventsRoleCheck } from './checks/roles.ts';
import { rootKeyCheck } from './checks/root-key.ts';
import { tlsRotationsCheck } from './checks/rotation.ts';
import { saltBoxListenersCheck, saltBoxRedisCheck } from './checks/salt-box.ts';
import { multipleLeadersCheck, unresponsiveServicesCheck } from './checks/services.ts';
import { silentMastersCheck } from './checks/silent-masters.ts';
import {
  absentReadersCheck,
  provisionedStreamsCheck,
  stalledStreamsCheck,
  streamReplicasCheck,
  streamUsageCheck,
  unresponsiveStreamCheck,
} from './checks/streams.ts';
import { subscriberBacklogCheck } from './checks/subscriber-backlog.ts';
import { teamsCheck } from './checks/teams.ts';
import { masterTokenExpiryCheck, tokenExpiryCheck } from './checks/token-expiry.ts';
import { incompletelyExportedMinionsCheck } from './checks/unplaced-minions.ts';
import { unregisteredMastersCheck } from './checks/unregistered-masters.ts';
import type { BusEvidence } from './evidence.ts';

const PROCESS_CHECKS = [
  // This comes first, because the advice for other problems may be to restart.
  lostFilesCheck,
  installationCheck,
  corruptStoreCheck,
  unresponsiveServicesCheck,
  multipleLeadersCheck,
  minimumInstancesCheck,
  missingVitalsCheck,
  readinessCheck,
  mergersCheck,
  clockSkewCheck,
  storeMembersCheck,
  redisMembersCheck,
];

/** Every health check. Problems of the same urgency are reported in this order. */
export const ALL_CHECKS: readonly HealthCheck[] = [
  ...PROCESS_CHECKS,
  rehearsalCheck,
  unreadableSecretsCheck,
  dateJumpCheck,
  bridgeCheck,
  saltBoxRedisCheck,
  saltBoxListenersCheck,
  rootKeyCheck,
  bridgeKeysCheck,
  issuersCheck,
  failedEventHooksCheck,
  skippedHooksCheck,
  disksCheck,
  unreadablePathsCheck,
  missingAuditFilesCheck,
  ownCertificatesCheck,
  backupAgeCheck,
  failedBackupCheck,
  provisionedStreamsCheck,
  stalledStreamsCheck,
  natsRestartsCheck,
  streamUsageCheck,
  streamReplicasCheck,
  flowsCheck,
  unresponsiveStreamCheck,
  absentReadersCheck,
  tlsRotationsCheck,
  failedHooksCheck,
  lastGenerationCheck,
  tokenExpiryCheck,
  expiredTokenUseCheck,
  masterTokenExpiryCheck,
  storeDiskCheck,
  outboxCheck,
  brokenReferencesCheck,
  rejectedPoliciesCheck,
  failedMinionsCheck,
  refusedUnregisteredMinionsCheck,
  unknownMinionStatesCheck,
  silentMastersCheck,
  lockedOutMastersCheck,
  unregisteredMastersCheck,
  masterFaultsCheck,
  masterSetupCheck,
  masterReportsCheck,
  masterHostsCheck,
  emptySaltKeyListCheck,
  ignoredPillarRefreshesCheck,
  changingGrainsCheck,
  rekeyedMinionsCheck,
  emergenciesCheck,
  approversCheck,
  teamsCheck,
  inboxesCheck,
  replacedInboxesCheck,
  eventsRoleCheck,
  subscriberBacklogCheck,
  limitUsageCheck,
  auditRetentionCheck,
  keptAuditRecordsCheck,
  generatedValuesCheck,
  incompletelyExportedMinionsCheck,
  lookupSecretsCheck,
];

/** The checks that `status` runs on its own when pillar-api gives no report. */
export const BUS_CHECKS: readonly HealthCheck<BusEvidence>[] = [
  ...PROCESS_CHECKS,
  provisionedStreamsCheck,
  stalledStreamsCheck,
  flowsCheck,
  streamReplicasCheck,
];
