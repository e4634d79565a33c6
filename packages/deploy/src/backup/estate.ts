import { createReadStream, existsSync, statSync } from 'node:fs';
import { chmod, copyFile, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { formatQuantity } from '@colonnade/contracts';
import {
  type CopyReport,
  copyStore,
  type EstateLocation,
  type ListRowsToResend,
  openSqliteSource,
  readStoreInstallationId,
  snapshotStore,
  TargetLockedError,
} from '@colonnade/estate-store';
import { retry } from '@colonnade/service-kit/retry';
import { downloadState } from '../hosts/pack.ts';
import { runOnHost } from '../hosts/shell.ts';
import { getStateDir, type Installation, usesSqlite } from '../installation.ts';
import { readOutput, startTar } from '../program.ts';
import { hasEstate } from '../servers/external-mongodb.ts';
import { getMongodbEstateLocation } from '../servers/mongodb.ts';
import { createTempDir } from '../temp-dir.ts';
import { createDamageError } from './damage.ts';
import { ESTATE_FILE } from './manifest.ts';

/** Records the number of rows in each table. A backup may lack this file. */
const ROW_COUNTS_FILE = 'estate-rows.json';

/** A restore that was killed holds its lock on the database for up to 30 seconds. */
const LOCK_TIMEOUT_MS = 45_000;

const toSqliteLocation = (dir: string) => ({ kind: 'sqlite', path: path.resolve(dir, ESTATE_FILE) }) as const;

/** Skips the `answers` table, because its rows expire. */
const getRowCounts = ({ tables: { answers: _, ...tables } }: CopyReport): Record<string, number> =>
  Object.fromEntries(Object.entries(tables).map(([table, { rows }]) => [table, rows]));

/** Copies the estate from either kind of store into a SQLite file, as it is at one moment, and verifies the copy. */
export async function saveEstate(
  site: Installation,
  dir: string,
  listRowsToResend?: ListRowsToResend,
): Promise<void> {
  if (!usesSqlite(site)) return await saveStore(getMongodbEstateLocation(site), dir, listRowsToResend);
  await using copy = await createTempDir();
  const archive = path.join(copy.dir, 'estate.tar.gz');
  await downloadState(site, { part: 'pillar-api', host: String(site.hosts[0]) }, archive);
  await readOutput(startTar(site, '-xzf', archive, '--no-same-owner', '-C', copy.dir));
  await saveSqliteEstate(copy.dir, dir, listRowsToResend);
}

/** Saves the estate file in `sourceDir`. */
const saveSqliteEstate = (
  sourceDir: string,
  dir: string,
  listRowsToResend?: ListRowsToResend,
): Promise<void> => saveStore(toSqliteLocation(sourceDir), dir, listRowsToResend);

async function saveStore(
  from: EstateLocation,
  dir: string,
  listRowsToResend?: ListRowsToResend,
): Promise<void> {
  const report = await snapshotStore(from, toSqliteLocation(dir).path, listRowsToResend);
  await writeFile(path.join(dir, ROW_COUNTS_FILE), JSON.stringify(getRowCounts(report)), { mode: 0o600 });
}

/** Reads which installation a backup is from. The ID survives a restore and a change of the root key. */
export function readBackupInstallationId(dir: string): Promise<string | undefined> {
  return readStoreInstallationId(toSqliteLocation(dir));
}

/** Copies the estate of a backup into the empty store. */
export async function restoreEstate(site: Installation, dir: string): Promise<void> {
  if (usesSqlite(site)) {
    const stateDir = getStateDir(site, 'pillar-api');
    const script = `umask 077; mkdir -p ${stateDir}; cat >${stateDir}/${ESTATE_FILE}`;
    return void (await runOnHost(
      site,
      String(site.hosts[0]),
      script,
      createReadStream(toSqliteLocation(dir).path),
    ));
  }
  const isTransient = (error: unknown) => error instanceof TargetLockedError;
  await retry({ timeoutMs: LOCK_TIMEOUT_MS, pause: 2000, signal: site.signal, isTransient }, () =>
    copyFromBackup(dir, getMongodbEstateLocation(site)),
  );
}

/** Whether an outside MongoDB holds exactly the backup's estate, as an interrupted restore may have left it. */
export async function isEstateRestored(site: Installation, dir: string): Promise<boolean> {
  if (site.config.mongodb === undefined || !(await hasEstate(site))) return false;
  await using expected = await createTempDir();
  await using actual = await createTempDir();
  const summarize = ({ tables: { answers: _, ...tables } }: CopyReport) => JSON.stringify(tables);
  return (
    summarize(await copyFromBackup(dir, toSqliteLocation(expected.dir))) ===
      summarize(await copyStore(getMongodbEstateLocation(site), toSqliteLocation(actual.dir))) &&
    (await readBackupInstallationId(expected.dir)) === (await readBackupInstallationId(actual.dir))
  );
}

/**
 * Copies a backup's estate into a local folder.
 * @returns the number of rows
 * @throws ColonnadeError `unprocessable` if the estate is missing or its row counts differ from the recorded ones; any
 * store error
 */
export async function testRestoreEstate(dir: string, targetDir: string): Promise<number> {
  // SQLite would treat an empty file as a new database.
  if (!statSync(toSqliteLocation(dir).path, { throwIfNoEntry: false })?.size)
    throw createDamageError(`${ESTATE_FILE} is missing or empty`);
  const actualCounts = getRowCounts(await copyFromBackup(dir, toSqliteLocation(targetDir)));
  const file = path.join(dir, ROW_COUNTS_FILE);
  const expectedCounts = existsSync(file) ? JSON.parse(await readFile(file, 'utf8')) : {};
  for (const [table, rows] of Object.entries(actualCounts)) {
    if (rows !== (expectedCounts[table] ?? rows))
      throw createDamageError(
        `the table ${table} has ${formatQuantity(rows, 'row')}, and the backup recorded ${expectedCounts[table]}`,
      );
  }
  return Object.values(actualCounts).reduce((sum, rows) => sum + rows);
}

export async function readBackupMasters(dir: string): Promise<{ id: string; inventoryTokenIds: string[] }[]> {
  await using copy = await createWritableCopy(dir);
  await using source = await openSqliteSource(toSqliteLocation(copy.dir).path);
  const tokens = (await Array.fromAsync(source.readRows('tokens'))).flat();
  return (await Array.fromAsync(source.readRows('masters'))).flat().map(({ id }) => ({
    id,
    inventoryTokenIds: tokens.filter(({ inventoriesOf }) => inventoriesOf === id).map((token) => token.id),
  }));
}

/** Whether the backup knows this token as a bootstrap token that was replaced or retired. */
export async function isTokenRetiredInBackup(dir: string, tokenId: string): Promise<boolean> {
  await using copy = await createWritableCopy(dir);
  await using source = await openSqliteSource(toSqliteLocation(copy.dir).path);
  const tokens = (await Array.fromAsync(source.readRows('tokens'))).flat();
  return tokens.some(({ id, hash }) => id === tokenId && hash === '');
}

async function copyFromBackup(dir: string, target: EstateLocation): Promise<CopyReport> {
  await using copy = await createWritableCopy(dir);
  return await copyStore(toSqliteLocation(copy.dir), target);
}

/**
 * Copies the estate first, because the backup may be read-only and SQLite creates files next to any database that it
 * opens.
 */
async function createWritableCopy(dir: string): ReturnType<typeof createTempDir> {
  await using stack = new AsyncDisposableStack();
  const copy = stack.use(await createTempDir());
  await copyFile(toSqliteLocation(dir).path, toSqliteLocation(copy.dir).path);
  await chmod(toSqliteLocation(copy.dir).path, 0o600);
  stack.move();
  return copy;
}
