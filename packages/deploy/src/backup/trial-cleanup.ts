// Keeps a trial's printed token and its unused sample from reaching production.
import { chmod, copyFile } from 'node:fs/promises';
import path from 'node:path';
import { copyStore, openSqliteSource, openSqliteStore } from '@colonnade/estate-store';
import type { Installation } from '../installation.ts';
import { createTempDir } from '../temp-dir.ts';
import { getErrorMessage } from '../text.ts';
import { type BackupManifest, ESTATE_FILE } from './manifest.ts';
import { listSampleRecords, type SampleRecord, TRIAL_TABLES, type TrialEstate } from './trial-sample.ts';

/** `dir` has the files to restore, and `notes` says how they differ from the backup. */
type CleanedBackup = AsyncDisposable & { dir: string; notes: string[] };

/**
 * Removes `secrets/admin-token` if it is a copy of the trial's, which every start printed. The restore then creates
 * another, and the services end the trial's token when they register that one.
 */
export function discardTrialToken({ secrets }: Installation, { trial }: BackupManifest): void {
  if (trial !== undefined && secrets.find('admin-token')?.startsWith(`col_${trial.admin_token_id}_`))
    secrets.remove('admin-token');
}

/**
 * Returns a copy of a trial's backup without the unused sample, and any other backup as it is. Never changes the backup itself.
 * @param mustMigrate return a copy with a migrated estate in any case, because pillar-api would refuse to migrate it
 */
export async function cleanUpTrialBackup(
  site: Installation,
  dir: string,
  manifest: BackupManifest,
  mustMigrate = false,
): Promise<CleanedBackup> {
  const keepSample = async (): Promise<CleanedBackup> =>
    mustMigrate
      ? await writeEditedCopy(dir, manifest, migrateEstate)
      : { dir, notes: [], [Symbol.asyncDispose]: async () => {} };
  if (!manifest.trial?.has_sample) return await keepSample();
  try {
    return await writeEditedCopy(dir, manifest, (file) => dropSample(site, file, manifest));
  } catch (error) {
    // The backup may be all that is left of the trial, so the restore continues.
    const note = `warning: the sample estate could not be dropped: ${getErrorMessage(error)}. Delete its masters and pillars before you connect real minions`;
    return { ...(await keepSample()), notes: [note] };
  }
}

async function migrateEstate(file: string): Promise<string[]> {
  await using _store = await openSqliteStore({ path: file });
  return [];
}

async function writeEditedCopy(
  dir: string,
  manifest: BackupManifest,
  editEstate: (file: string) => Promise<string[]>,
): Promise<CleanedBackup> {
  await using resources = new AsyncDisposableStack();
  const copy = resources.use(await createTempDir());
  await using work = await createTempDir();
  const workFile = path.join(work.dir, ESTATE_FILE);
  for (const name of Object.keys(manifest.files))
    await copyFile(path.join(dir, name), name === ESTATE_FILE ? workFile : path.join(copy.dir, name));
  await chmod(workFile, 0o600);
  const notes = await editEstate(workFile);
  // A restore sends only the main file, and a copy has nothing in a write-ahead log.
  await copyStore(
    { kind: 'sqlite', path: workFile },
    { kind: 'sqlite', path: path.join(copy.dir, ESTATE_FILE) },
  );
  const owned = resources.move();
  return { dir: copy.dir, notes, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

async function dropSample(
  site: Installation,
  file: string,
  { created_at }: BackupManifest,
): Promise<string[]> {
  await using store = await openSqliteStore({ path: file });
  const sample = listSampleRecords(await readEstate(file), site.config.sign_in?.teams);
  const dropped = sample.filter(({ isKept }) => !isKept);
  const kept = sample.filter(({ isKept }) => isKept);
  if (dropped.length > 0)
    await store.write({
      mutations: dropped.map(({ deletion }) => deletion),
      events: [],
      by: 'restore',
      // A restore that is run again recognizes its earlier copy only if the rows are the same.
      atMs: Date.parse(created_at),
      reason: 'the trial became production',
      clearance: { isAutomatic: true },
    });
  const list = (records: readonly SampleRecord[]) => records.map(({ label }) => label).join(', ');
  return [
    dropped.length > 0 && `Dropped what you never changed or used of the sample estate: ${list(dropped)}.`,
    kept.length > 0 && `Kept what you changed or used of the sample estate: ${list(kept)}.`,
  ].filter((note) => note !== false);
}

async function readEstate(file: string): Promise<TrialEstate> {
  await using source = await openSqliteSource(file);
  const tables: Record<string, readonly object[]> = {};
  for (const table of TRIAL_TABLES) tables[table] = (await Array.fromAsync(source.readRows(table))).flat();
  return tables as TrialEstate;
}
