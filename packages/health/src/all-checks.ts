import { checkBackupAge, checkOwnCertificates } from '@colonnade/bus/check-expiry';
import { checkAbsentReaders, checkStreamUsage } from '@colonnade/bus/check-streams';
import { PROCESS_CHECKS, type RunnableHealthCheck, STREAM_CHECKS } from '@colonnade/bus/health-checks';
import { auditRetentionCheck } from './audit-retention.ts';
import { createBrokenReferenceCheck } from './broken-references.ts';
import { checkBridge } from './check-bridge.ts';
import { checkOutdatedBridgeKeys } from './check-bridge-keys.ts';
import { checkDisks, checkStoreDisk, checkUnreadablePaths } from './check-disks.ts';
import { checkGeneratedValues } from './check-generated.ts';
import { checkIssuers } from './check-issuers.ts';
import { checkOutbox } from './check-outbox.ts';
import { checkMissingEventsRole } from './check-roles.ts';
import { checkRootKey } from './check-root-key.ts';
import { checkTlsRotations } from './check-rotation.ts';
import { checkExtraSaltBoxListeners, checkSaltBoxRedisFailures } from './check-salt-box.ts';
import { dateJumpCheck } from './date-jumps.ts';
import { emptySaltKeyListCheck } from './empty-salt-key-list.ts';
import { checkUnresponsiveStream, type HealthEvidence, type HealthSources } from './evidence.ts';
import { expiredTokenUseCheck } from './expired-tokens.ts';
import {
  checkFailedEventHooks,
  checkFailedHooks,
  checkLastGeneration,
  checkSkippedHooks,
} from './hook-problems.ts';
import { ignoredPillarRefreshesCheck } from './ignored-refreshes.ts';
import { checkLegacyMergeFailures } from './legacy-merge-failures.ts';
import { limitUsageCheck } from './limits.ts';
import { checkLockedOutMasters } from './locked-out-masters.ts';
import { checkMasterFaults } from './master-faults.ts';
import { checkMissingMasterReports } from './master-reports.ts';
import {
  checkFailedMinions,
  checkRejectedMinionPolicies,
  checkUnknownMinionStates,
} from './minion-problems.ts';
import { missingAuditFilesCheck } from './missing-audit-files.ts';
import { refusedUnregisteredMinionsCheck } from './refused-minions.ts';
import { rekeyedMinionsCheck } from './rekeyed-minions.ts';
import { checkSilentMasters } from './silent-masters.ts';
import { subscriberBacklogCheck } from './subscriber-backlog.ts';
import { checkMasterTokenExpiry, checkTokenExpiry } from './token-expiry.ts';
import { incompletelyExportedMinionsCheck } from './unplaced-minions.ts';

const trackReferences = ({ store, references }: HealthSources) =>
  createBrokenReferenceCheck(store, references);

/** Every health check. Problems of the same urgency are reported in this order. */
export const ALL_CHECKS: readonly RunnableHealthCheck<HealthEvidence>[] = [
  ...PROCESS_CHECKS,
  dateJumpCheck,
  { name: 'service', part: 'redis', run: ({ vitals, pinged }) => checkBridge(vitals, pinged) },
  { name: 'service', part: 'pillar-merger', run: ({ vitals }) => checkSaltBoxRedisFailures(vitals) },
  { name: 'salt_box', part: 'pillar-merger', run: ({ vitals }) => checkExtraSaltBoxListeners(vitals) },
  { name: 'root_key', part: 'crypto-kms', run: ({ vitals }) => checkRootKey(vitals) },
  { name: 'merges', part: 'masters', run: ({ vitals }) => checkLegacyMergeFailures(vitals) },
  { name: 'bridge_key', part: 'masters', run: ({ vitals }) => checkOutdatedBridgeKeys(vitals) },
  { name: 'issuer', part: 'pillar-api', run: ({ vitals }) => checkIssuers(vitals) },
  { name: 'failed_events', part: 'hook-runner', run: ({ vitals }) => checkFailedEventHooks(vitals) },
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
  { name: 'service', part: 'nats', run: checkUnresponsiveStream },
  {
    name: 'reader',
    run: (evidence) =>
      checkAbsentReaders(evidence.consumers, evidence.silent, evidence.notes.placement, evidence.lostHosts),
  },
  { name: 'rotation', part: 'tls-rotator', run: checkTlsRotations },
  { name: 'hook', part: 'hook-runner', run: ({ hooks }) => hooks && checkFailedHooks(hooks) },
  { name: 'generation', part: 'hook-runner', run: ({ hooks }) => hooks && checkLastGeneration(hooks) },
  { name: 'token', needs: ['store'], run: checkTokenExpiry },
  expiredTokenUseCheck,
  { name: 'master_token', part: 'masters', needs: ['store'], run: checkMasterTokenExpiry },
  { name: 'disk', part: 'store', needs: ['store'], run: checkStoreDisk },
  { name: 'outbox', part: 'pillar-api', run: checkOutbox },
  { name: 'references', needs: ['store'], run: ({ getOrCreate }) => getOrCreate(trackReferences)() },
  { name: 'rejected', part: 'hook-runner', run: ({ fleet }) => fleet && checkRejectedMinionPolicies(fleet) },
  { name: 'failed_minions', part: 'masters', run: ({ fleet }) => fleet && checkFailedMinions(fleet) },
  refusedUnregisteredMinionsCheck,
  { name: 'minion_states', run: ({ fleet }) => checkUnknownMinionStates(fleet?.gap) },
  { name: 'silent_master', part: 'masters', run: checkSilentMasters },
  { name: 'locked_out', part: 'masters', run: checkLockedOutMasters },
  { name: 'master_fault', part: 'masters', run: checkMasterFaults },
  { name: 'master_reports', part: 'masters', run: checkMissingMasterReports },
  emptySaltKeyListCheck,
  ignoredPillarRefreshesCheck,
  rekeyedMinionsCheck,
  { name: 'emergency', needs: ['store'], run: (evidence) => evidence.findEmergencies() },
  { name: 'approvers', needs: ['store'], run: (evidence) => evidence.findStuckProtections() },
  { name: 'inbox', part: 'exchange', run: ({ subscribers }) => subscribers?.findings },
  { name: 'service', part: 'pillar-api', run: checkMissingEventsRole },
  subscriberBacklogCheck,
  limitUsageCheck,
  auditRetentionCheck,
  { name: 'generated', run: checkGeneratedValues },
  incompletelyExportedMinionsCheck,
];
