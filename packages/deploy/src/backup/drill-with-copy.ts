import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CONFIG_FILE } from '../folder-copy/contents.ts';
import type { ArchivedFile } from '../folder-copy/tar.ts';
import { findCopiedKeyFile } from '../folder-copy/unpack.ts';
import { type CallerContext, openInstallation } from '../installation.ts';
import { listRootKeyIds, ROOT_KEY_NAMES } from '../root-key/keys.ts';
import { decryptWithRecovery } from '../root-key/programs.ts';
import { createTempDir } from '../temp-dir.ts';
import { assertStreamsAreWhole, recordProvenBackup } from './drill.ts';
import { readManifest, verifyFiles } from './manifest.ts';
import { requireRootKey } from './root-keys.ts';
import { recordBackupStatus } from './status.ts';
import { runTestRestore, type TestRestoreResult } from './trial-restore.ts';

/**
 * Drills a backup with nothing but its own copy of the folder and the recovery key. If `configFile` belongs to the same
 * installation, the result is recorded there.
 * @throws ColonnadeError from `requireRootKey`, `verifyFiles` and `runTestRestore`
 */
export async function drillWithCopiedFolder(
  caller: CallerContext,
  configFile: string,
  dir: string,
  folder: readonly ArchivedFile[],
): Promise<TestRestoreResult & { created_at: string }> {
  const open = (file: string) => openInstallation(file, { ...caller, createSecrets: false });
  const localSite = existsSync(configFile) ? open(configFile) : undefined;
  const manifest = await readManifest(dir);
  await using temp = await createTempDir();
  const copiedConfig = path.join(temp.dir, CONFIG_FILE);
  writeFileSync(copiedConfig, folder.find(({ name }) => name === CONFIG_FILE)?.bytes ?? '');
  // The runtime archive, which has nats-server, may be in the operator's real folder.
  const site = { ...open(copiedConfig), dir: path.dirname(path.resolve(configFile)) };
  for (const name of ROOT_KEY_NAMES) {
    const key = findCopiedKeyFile(folder, name) ?? decryptCopiedKey(caller, folder, name);
    if (key !== undefined) site.decryptedKeys.set(name, key);
  }
  await requireRootKey(site, dir, manifest);
  assertStreamsAreWhole(manifest);
  await verifyFiles(dir, manifest);
  const testResult = await runTestRestore(site, dir, manifest);
  if (localSite && listRootKeyIds(localSite).includes(manifest.root_key)) {
    await recordProvenBackup(localSite, manifest);
    await recordBackupStatus(localSite, { provenAt: manifest.created_at });
  }
  return { created_at: manifest.created_at, ...testResult };
}

function decryptCopiedKey({ recoveryKey }: CallerContext, folder: readonly ArchivedFile[], name: string) {
  const encrypted = findCopiedKeyFile(folder, `${name}.age`);
  if (encrypted === undefined || recoveryKey === undefined) return undefined;
  return decryptWithRecovery(recoveryKey, encrypted, `cannot decrypt the backup's ${name}.age`);
}
