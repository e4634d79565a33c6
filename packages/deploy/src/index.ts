export { SETTING_NAMES } from '@colonnade/embedded';
export { applyPlan, provision } from './apply.ts';
export { announceRestore } from './backup/announce.ts';
export { createBackup } from './backup/create.ts';
export { runBackupCycle } from './backup/cycle.ts';
export { runRestoreDrill } from './backup/drill.ts';
export { drillWithCopiedFolder } from './backup/drill-with-copy.ts';
export { withBackup } from './backup/encrypted-backup.ts';
export { verifyBackupChecksums } from './backup/manifest.ts';
export { restoreBackup } from './backup/restore.ts';
export { isInsideCluster } from './backup/status.ts';
export { adviseOnTrialRootKey, TRIAL_PAGE } from './backup/trial-advice.ts';
export { createTrialBackup } from './backup/trial-source.ts';
export { writeCliAndPrometheusConfigs } from './client-configs.ts';
export type { DoctorFinding } from './doctor-finding.ts';
export { examineInstallation } from './doctor-report.ts';
export { requireRecoveryKeyProof } from './folder-copy/proof.ts';
export { recoverFromFolderCopy } from './folder-copy/recover.ts';
export { writeMissingFiles } from './folder-copy/unpack.ts';
export {
  addFolderCopyToFiles,
  checkClusterCopy,
  stopWatchingFolder,
  watchFolder,
} from './folder-copy/update.ts';
export { getReachableApiUrl } from './hosts/unreachable-hosts.ts';
export { type Installation, openInstallation } from './installation.ts';
export { signInWithRootKey } from './key-sign-ins.ts';
export { addMaster, buildModuleOptions } from './masters.ts';
export { adviseOnMovedMasters } from './moved-masters.ts';
export { openConfigMapStateStore } from './notify/config-map.ts';
export { openFileStateStore } from './notify/state.ts';
export { runWatcher } from './notify/watcher.ts';
export { keepOperatorFilesOutOfGit } from './operator-git-ignore.ts';
export { buildConfirmationPrompt, listDeploymentChanges, planDeployment } from './plan.ts';
export { recoverFilesFromHosts } from './recover.ts';
export { getClientUrl, warnAboutRehearsal } from './rehearsal.ts';
export { repairHost } from './repair-host.ts';
export { adviseOnSafeCopy, checkPlainKeyDeletion } from './root-key/advice.ts';
export { deletePlainKeys, listLeftoverPlainKeys } from './root-key/protect.ts';
export { findApiUrl, getApiToken } from './servers/http.ts';
export { listNewIssuers } from './sign-in-issuers.ts';
export { checkBootstrapTokenRetirement, deleteRetiredAdminToken } from './token-retirement.ts';
export { uninstall } from './uninstall.ts';
export { listUpgradeSteps } from './upgrade-steps.ts';
export { writeDeploymentFiles } from './write-files.ts';
