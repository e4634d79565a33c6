// Runs the backup cycle without a host. Run as a program, it stops in the step that its last argument names.
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { openSqliteStore } from '@colonnade/estate-store';
import { type BackupCycleDeps, runBackupCycle } from '../src/backup/cycle.ts';
import { ESTATE_FILE, writeManifest } from '../src/backup/manifest.ts';
import { CLUSTER_FILE, FOLDER_COPY_FILE } from '../src/folder-copy/names.ts';
import { openInstallation } from '../src/installation.ts';
import { getRootKeyId } from '../src/root-key/keys.ts';

let backupCount = 0;
/** Opening a store starts a thread, which costs more than the rest of a run. */
const estates = new Map<string, Buffer>();

async function writeEstate(file: string, installation: string): Promise<void> {
  const estate = estates.get(installation);
  if (estate) return await writeFile(file, estate);
  {
    await using store = await openSqliteStore({ path: file });
    await store.swapInstallationMark({ from: undefined, to: JSON.stringify({ installation }) });
  }
  estates.set(installation, await readFile(file));
}

/** Writes an empty estate. Each backup is dated before the last, because pruning must not trust the clock. */
export const createCycleDeps = (installation = 'one'): BackupCycleDeps => ({
  async write(site, dir) {
    await mkdir(dir);
    await writeEstate(path.join(dir, ESTATE_FILE), installation);
    backupCount += 1;
    const created_at = new Date(Date.now() - backupCount * 60_000).toISOString();
    const manifest = await writeManifest(dir, {
      version: '0',
      created_at,
      root_key: getRootKeyId(site),
      streams: [],
    });
    await writeFile(path.join(dir, FOLDER_COPY_FILE), 'the folder');
    await writeFile(path.join(dir, CLUSTER_FILE), 'the cluster');
    return manifest;
  },
  drill: () => Promise.resolve(),
  measureDisk: () => ({ freeBytes: 1e12, totalBytes: 1e12 }),
});

if (import.meta.main) {
  const [file = '', dir, step] = process.argv.slice(2);
  const stop = new AbortController();
  process.on('SIGTERM', () => stop.abort());
  const caller = {
    version: '0',
    signal: stop.signal,
    print: console.log,
    createSecrets: false,
  };
  const hang = () => new Promise(() => setInterval(() => console.log('drilling'), 50));
  await runBackupCycle(openInstallation(file, caller), dir, {
    ...createCycleDeps(),
    ...(step === 'drill' && { drill: hang }),
  });
}
