import { createReadStream } from 'node:fs';
import { chmod, copyFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { copyStore } from '@colonnade/estate-store';
import { downloadFrom, runOn } from '../hosts/shell.ts';
import { type Installation, stateDir } from '../installation.ts';
import { mongodbEstate } from '../servers/mongodb.ts';
import { ESTATE } from './manifest.ts';

const sqlite = (dir: string) => ({ kind: 'sqlite', path: path.resolve(dir, ESTATE) }) as const;

async function scratch() {
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-estate-'));
  return { dir, [Symbol.asyncDispose]: () => rm(dir, { recursive: true }) };
}

/** Copies the estate of either store into one SQLite file, and compares both. No pillar-api may run. */
export async function saveEstate(site: Installation, dir: string): Promise<void> {
  if (site.isCluster) return void (await copyStore(mongodbEstate(site), sqlite(dir)));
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
  await copyStore(sqlite(copy.dir), sqlite(dir));
}

/** Copies the estate of a backup into the empty store. */
export async function loadEstate(site: Installation, dir: string): Promise<void> {
  if (!site.isCluster) {
    const state = stateDir(site, 'pillar-api');
    const script = `umask 077; mkdir -p ${state}; cat >${state}/${ESTATE}`;
    return void (await runOn(site, String(site.hosts[0]), script, createReadStream(sqlite(dir).path)));
  }
  // SQLite writes beside a file that it reads, and a backup may be read-only.
  await using copy = await scratch();
  await copyFile(sqlite(dir).path, sqlite(copy.dir).path);
  await chmod(sqlite(copy.dir).path, 0o600);
  await copyStore(sqlite(copy.dir), mongodbEstate(site));
}
