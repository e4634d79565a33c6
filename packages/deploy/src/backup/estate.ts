import { createReadStream, existsSync, statSync } from 'node:fs';
import { chmod, copyFile, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { quantity } from '@colonnade/contracts';
import { type CopyReport, copyStore, type EstatePlace, openSqliteSource } from '@colonnade/estate-store';
import { downloadFrom, runOn } from '../hosts/shell.ts';
import { type Installation, stateDir } from '../installation.ts';
import { scratch } from '../scratch.ts';
import { mongodbEstate } from '../servers/mongodb.ts';
import { damage } from './damage.ts';
import { ESTATE } from './manifest.ts';

/** The number of rows in each table. A backup may lack this file. */
const ROWS = 'estate-rows.json';

const sqlite = (dir: string) => ({ kind: 'sqlite', path: path.resolve(dir, ESTATE) }) as const;

/** Answers expire, so they do not count. */
const rowsOf = ({ tables: { answers: _, ...tables } }: CopyReport): Record<string, number> =>
  Object.fromEntries(Object.entries(tables).map(([table, { rows }]) => [table, rows]));

/** Copies the estate of either store into one SQLite file, and compares both. No pillar-api may run. */
export async function saveEstate(site: Installation, dir: string): Promise<void> {
  const report = await (site.isCluster
    ? copyStore(mongodbEstate(site), sqlite(dir))
    : copyFromHost(site, dir));
  await writeFile(path.join(dir, ROWS), JSON.stringify(rowsOf(report)), { mode: 0o600 });
}

async function copyFromHost(site: Installation, dir: string): Promise<CopyReport> {
  await using copy = await scratch();
  for (const name of [ESTATE, `${ESTATE}-wal`]) {
    const file = `${stateDir(site, 'pillar-api')}/${name}`;
    await downloadFrom(
      site,
      String(site.hosts[0]),
      `[ ! -e ${file} ] || cat ${file}`,
      path.join(copy.dir, name),
    );
  }
  return await copyStore(sqlite(copy.dir), sqlite(dir));
}

/** Copies the estate of a backup into the empty store. */
export async function loadEstate(site: Installation, dir: string): Promise<void> {
  if (!site.isCluster) {
    const state = stateDir(site, 'pillar-api');
    const script = `umask 077; mkdir -p ${state}; cat >${state}/${ESTATE}`;
    return void (await runOn(site, String(site.hosts[0]), script, createReadStream(sqlite(dir).path)));
  }
  await copyFromBackup(dir, mongodbEstate(site));
}

/** Copies the estate of a backup into a folder of this machine. @returns its rows @throws ColonnadeError `unprocessable` for no estate, or other counts than the backup recorded; what the store throws */
export async function rehearseEstate(dir: string, into: string): Promise<number> {
  // SQLite would take an empty file for a new database.
  if (!statSync(sqlite(dir).path, { throwIfNoEntry: false })?.size)
    throw damage(`${ESTATE} is missing or empty`);
  const found = rowsOf(await copyFromBackup(dir, sqlite(into)));
  const file = path.join(dir, ROWS);
  const recorded = existsSync(file) ? JSON.parse(await readFile(file, 'utf8')) : {};
  for (const [table, rows] of Object.entries(found)) {
    if (rows !== (recorded[table] ?? rows))
      throw damage(
        `the table ${table} has ${quantity(rows, 'row')}, and the backup recorded ${recorded[table]}`,
      );
  }
  return Object.values(found).reduce((sum, rows) => sum + rows);
}

/** The masters in the estate of a backup. */
export async function mastersIn(dir: string): Promise<{ id: string; tokenIds: readonly string[] }[]> {
  await using copy = await writableCopy(dir);
  await using source = await openSqliteSource(sqlite(copy.dir).path);
  return (await Array.fromAsync(source.readRows('masters'))).flat();
}

async function copyFromBackup(dir: string, to: EstatePlace): Promise<CopyReport> {
  await using copy = await writableCopy(dir);
  return await copyStore(sqlite(copy.dir), to);
}

/** SQLite writes beside a file that it reads, and a backup may be read-only. */
async function writableCopy(dir: string): ReturnType<typeof scratch> {
  await using made = new AsyncDisposableStack();
  const copy = made.use(await scratch());
  await copyFile(sqlite(dir).path, sqlite(copy.dir).path);
  await chmod(sqlite(copy.dir).path, 0o600);
  made.move();
  return copy;
}
