import { checkBackupAge, checkOwnCertificates } from '@colonnade/bus/check-expiry';
import { checkReaders, checkStreamUsage } from '@colonnade/bus/check-streams';
import { PROCESS_CHECKS, type RunnableHealthCheck, STREAM_CHECKS } from '@colonnade/bus/health-checks';
import { auditRetentionCheck } from './audit-retention.ts';
import { createBrokenReferenceCheck } from './broken-references.ts';
import { checkBridge } from './check-bridge.ts';
import { checkBridgeKeys } from './check-bridge-keys.ts';
import { checkDisks, checkStoreDisk, checkUnreadablePaths } from './check-disks.ts';
import { checkGeneratedValues } from './check-generated.ts';
import { checkIssuers } from './check-issuers.ts';
import { checkOutbox } from './check-outbox.ts';
import { checkApiRoles } from './check-roles.ts';
import { checkRootKey } from './check-root-key.ts';
import { checkRotations } from './check-rotation.ts';
import { checkSaltBox, checkSaltBoxListeners } from './check-salt-box.ts';
import { dateJumpCheck } from './date-jumps.ts';
import { checkStreamStorage, type HealthEvidence, type HealthSources } from './evidence.ts';
import { expiredTokenCheck } from './expired-tokens.ts';
import { checkFailedEvents, checkHooks, checkLastGeneration, checkSkippedHooks } from './hook-problems.ts';
import { checkLegacyMergeFailures } from './legacy-merge-failures.ts';
import { limitUsageCheck } from './limits.ts';
import { checkLockedOutMasters } from './locked-out-masters.ts';
import { checkMasterFaults } from './master-faults.ts';
import { checkMasterReports } from './master-reports.ts';
import { checkFailedMinions, checkRejectedMinions, checkStateGap } from './minion-problems.ts';
import { missingAuditFilesCheck } from './missing-audit-files.ts';
import { refusedMinionsCheck } from './refused-minions.ts';
import { rekeyedMinionsCheck } from './rekeyed-minions.ts';
import { checkSilentMasters } from './silent-masters.ts';
import { subscriberBacklogCheck } from './subscriber-backlog.ts';
import { checkMasterTokenExpiry, checkTokenExpiry } from './token-expiry.ts';
import { unlistedKeysCheck } from './unlisted-keys.ts';
import { unplacedMinionsCheck } from './unplaced-minions.ts';
import { unreadRefreshesCheck } from './unread-refreshes.ts';

const trackReferences = ({ store, references }: HealthSources) =>
  createBrokenReferenceCheck(store, references);

/** Every health check. Problems of the same urgency are reported in this order. */
export const ALL_CHECKS: readonly RunnableHealthCheck<HealthEvidence>[] = [
  ...PROCESS_CHECKS,
  dateJumpCheck,
  { name: 'service', part: 'redis', run: ({ vitals, pinged }) => checkBridge(vitals, pinged) },
  { name: 'service', part: 'pillar-merger', run: ({ vitals }) => checkSaltBox(vitals) },
  { name: 'salt_box', part: 'pillar-merger', run: ({ vitals }) => checkSaltBoxListeners(vitals) },
  { name: 'root_key', part: 'crypto-kms', run: ({ vitals }) => checkRootKey(vitals) },
  { name: 'merges', part: 'masters', run: ({ vitals }) => checkLegacyMergeFailures(vitals) },
  { name: 'bridge_key', part: 'masters', run: ({ vitals }) => checkBridgeKeys(vitals) },
  { name: 'issuer', part: 'pillar-api', run: ({ vitals }) => checkIssuers(vitals) },
  { name: 'failed_events', part: 'hook-runner', run: ({ vitals }) => checkFailedEvents(vitals) },
  { name: 'skipped_hook', part: 'hook-runner', run: ({ vitals }) => checkSkippedHooks(vitals) },
  { name: 'disk', run: ({ vitals }) => checkDisks(vitals) },
  { name: 'unknown', run: ({ vitals }) => checkUnreadablePaths(vitals) },
  missingAuditFilesCheck,
  { name: 'own_certificate', run: ({ vitals, notes }) => checkOwnCertificates([...vitals, notes]) },
  { name: 'backup', run: ({ notes }) => checkBackupAge(notes.lastBackup) },
  STREAM_CHECKS.provisioned,
  STREAM_CHECKS.storing,
  { name: 'stream', part: 'nats', run: ({ streams, unhandled }) => checkStreamUsage(streams, unhandled) },
  STREAM_CHECKS.copies,
  STREAM_CHECKS.flows,
  { name: 'service', part: 'nats', run: checkStreamStorage },
  {
    name: 'reader',
    run: (evidence) =>
      checkReaders(evidence.consumers, evidence.silent, evidence.notes.placement, evidence.lostHosts),
  },
  { name: 'rotation', part: 'tls-rotator', run: checkRotations },
  { name: 'hook', part: 'hook-runner', run: ({ hooks }) => hooks && checkHooks(hooks) },
  { name: 'generation', part: 'hook-runner', run: ({ hooks }) => hooks && checkLastGeneration(hooks) },
  { name: 'token', needs: ['store'], run: checkTokenExpiry },
  expiredTokenCheck,
  { name: 'master_token', part: 'masters', needs: ['store'], run: checkMasterTokenExpiry },
  { name: 'disk', part: 'store', needs: ['store'], run: checkStoreDisk },
  { name: 'outbox', part: 'pillar-api', run: checkOutbox },
  { name: 'references', needs: ['store'], run: ({ getOrCreate }) => getOrCreate(trackReferences)() },
  { name: 'rejected', part: 'hook-runner', run: ({ fleet }) => fleet && checkRejectedMinions(fleet) },
  { name: 'failed_minions', part: 'masters', run: ({ fleet }) => fleet && checkFailedMinions(fleet) },
  refusedMinionsCheck,
  { name: 'minion_states', run: ({ fleet }) => checkStateGap(fleet?.gap) },
  { name: 'silent_master', part: 'masters', run: checkSilentMasters },
  { name: 'locked_out', part: 'masters', run: checkLockedOutMasters },
  { name: 'master_fault', part: 'masters', run: checkMasterFaults },
  { name: 'master_reports', part: 'masters', run: checkMasterReports },
  unlistedKeysCheck,
  unreadRefreshesCheck,
  rekeyedMinionsCheck,
  { name: 'emergency', needs: ['store'], run: (evidence) => evidence.findEmergencies() },
  { name: 'approvers', needs: ['store'], run: (evidence) => evidence.findStuckProtections() },
  { name: 'inbox', part: 'exchange', run: ({ subscribers }) => subscribers?.findings },
  { name: 'service', part: 'pillar-api', run: checkApiRoles },
  subscriberBacklogCheck,
  limitUsageCheck,
  auditRetentionCheck,
  { name: 'generated', run: checkGeneratedValues },
  unplacedMinionsCheck,
];
