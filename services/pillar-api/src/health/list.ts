import { type Check, PROCESS_CHECKS, STREAM_CHECKS } from '@colonnade/bus/health-checks';
import { judgeBackup, judgeOwnCertificates } from '@colonnade/bus/judge-ends';
import { judgeFill, judgeReaders } from '@colonnade/bus/judge-streams';
import { shortAuditRetention } from './audit-retention.ts';
import { watchReferences } from './broken-references.ts';
import { dateJumps } from './date-jumps.ts';
import { judgeStorage, type Seen, type Sources } from './evidence.ts';
import { expiredTokens } from './expired-tokens.ts';
import { fillingSubscribers } from './filling-subscribers.ts';
import { judgeFailedEvents, judgeGeneration, judgeHooks, judgeSkippedHooks } from './hook-problems.ts';
import { judgeBridge } from './judge-bridge.ts';
import { judgeBridgeKeys } from './judge-bridge-keys.ts';
import { judgeDisks, judgeStoreDisk, judgeUnreadable } from './judge-disks.ts';
import { judgeGenerated } from './judge-generated.ts';
import { judgeIssuers } from './judge-issuers.ts';
import { judgeOutbox } from './judge-outbox.ts';
import { judgeRoles } from './judge-roles.ts';
import { judgeRootKey } from './judge-root-key.ts';
import { judgeRotations } from './judge-rotation.ts';
import { judgeSaltBox, judgeSaltBoxListeners } from './judge-salt-box.ts';
import { fillingLimits } from './limits.ts';
import { judgeLockedOut } from './locked-out-masters.ts';
import { judgeMasterFaults } from './master-faults.ts';
import { judgeMasterReports } from './master-reports.ts';
import { judgeFailedMinions, judgeGap, judgeRejected } from './minion-problems.ts';
import { missingAuditFiles } from './missing-audit-files.ts';
import { judgeOlderMerges } from './older-merges.ts';
import { refusedMinions } from './refused-minions.ts';
import { rekeyedMinions } from './rekeyed-minions.ts';
import { judgeSilentMasters } from './silent-masters.ts';
import { judgeMasterTokens, judgeTokens } from './token-ends.ts';
import { unlistedKeys } from './unlisted-keys.ts';
import { unplacedMinions } from './unplaced-minions.ts';
import { unreadRefreshes } from './unread-refreshes.ts';

const trackReferences = ({ store, references }: Sources) => watchReferences(store, references);

/** Every health check. Problems of the same urgency are reported in this order. */
export const CHECKS: readonly Check<Seen>[] = [
  ...PROCESS_CHECKS,
  dateJumps,
  { name: 'service', part: 'redis', run: ({ vitals, pinged }) => judgeBridge(vitals, pinged) },
  { name: 'service', part: 'pillar-merger', run: ({ vitals }) => judgeSaltBox(vitals) },
  { name: 'salt_box', part: 'pillar-merger', run: ({ vitals }) => judgeSaltBoxListeners(vitals) },
  { name: 'root_key', part: 'crypto-kms', run: ({ vitals }) => judgeRootKey(vitals) },
  { name: 'merges', part: 'masters', run: ({ vitals }) => judgeOlderMerges(vitals) },
  { name: 'bridge_key', part: 'masters', run: ({ vitals }) => judgeBridgeKeys(vitals) },
  { name: 'issuer', part: 'pillar-api', run: ({ vitals }) => judgeIssuers(vitals) },
  { name: 'failed_events', part: 'hook-runner', run: ({ vitals }) => judgeFailedEvents(vitals) },
  { name: 'skipped_hook', part: 'hook-runner', run: ({ vitals }) => judgeSkippedHooks(vitals) },
  { name: 'disk', run: ({ vitals }) => judgeDisks(vitals) },
  { name: 'unknown', run: ({ vitals }) => judgeUnreadable(vitals) },
  missingAuditFiles,
  { name: 'own_certificate', run: ({ vitals, notes }) => judgeOwnCertificates([...vitals, notes]) },
  { name: 'backup', run: ({ notes }) => judgeBackup(notes.lastBackup) },
  STREAM_CHECKS.provisioned,
  STREAM_CHECKS.storing,
  { name: 'stream', part: 'nats', run: ({ streams, unhandled }) => judgeFill(streams, unhandled) },
  STREAM_CHECKS.copies,
  STREAM_CHECKS.flows,
  { name: 'service', part: 'nats', run: judgeStorage },
  {
    name: 'reader',
    run: (evidence) =>
      judgeReaders(evidence.consumers, evidence.silent, evidence.notes.placement, evidence.lostHosts),
  },
  { name: 'rotation', part: 'tls-rotator', run: judgeRotations },
  { name: 'hook', part: 'hook-runner', run: ({ hooks }) => hooks && judgeHooks(hooks) },
  { name: 'generation', part: 'hook-runner', run: ({ hooks }) => hooks && judgeGeneration(hooks) },
  { name: 'token', needs: ['store'], run: judgeTokens },
  expiredTokens,
  { name: 'master_token', part: 'masters', needs: ['store'], run: judgeMasterTokens },
  { name: 'disk', part: 'store', needs: ['store'], run: judgeStoreDisk },
  { name: 'outbox', part: 'pillar-api', run: judgeOutbox },
  { name: 'references', needs: ['store'], run: ({ keep }) => keep(trackReferences)() },
  { name: 'rejected', part: 'hook-runner', run: ({ fleet }) => fleet && judgeRejected(fleet) },
  { name: 'failed_minions', part: 'masters', run: ({ fleet }) => fleet && judgeFailedMinions(fleet) },
  refusedMinions,
  { name: 'minion_states', run: ({ fleet }) => judgeGap(fleet?.gap) },
  { name: 'silent_master', part: 'masters', run: judgeSilentMasters },
  { name: 'locked_out', part: 'masters', run: judgeLockedOut },
  { name: 'master_fault', part: 'masters', run: judgeMasterFaults },
  { name: 'master_reports', part: 'masters', run: judgeMasterReports },
  unlistedKeys,
  unreadRefreshes,
  rekeyedMinions,
  { name: 'emergency', needs: ['store'], run: (evidence) => evidence.findEmergencies() },
  { name: 'approvers', needs: ['store'], run: (evidence) => evidence.findStuckProtections() },
  { name: 'inbox', part: 'exchange', run: ({ subscribers }) => subscribers?.findings },
  { name: 'service', part: 'pillar-api', run: judgeRoles },
  fillingSubscribers,
  fillingLimits,
  shortAuditRetention,
  { name: 'generated', run: judgeGenerated },
  unplacedMinions,
];
