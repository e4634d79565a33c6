export { apply, provision } from './apply.ts';
export { createBackup } from './backup/create.ts';
export { drillBackup } from './backup/drill.ts';
export { verifyBackup } from './backup/manifest.ts';
export { restoreBackup } from './backup/restore.ts';
export { examine, type Finding } from './doctor.ts';
export { type Installation, openInstallation } from './installation.ts';
export { addMaster } from './masters.ts';
export { writeFiles } from './write-files.ts';
