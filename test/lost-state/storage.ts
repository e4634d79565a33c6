import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import path from 'node:path';
import { tempDir } from '@colonnade/test-support/temp';
import { MongoClient } from 'mongodb';
import type { Installation } from './installation.ts';

/** Where a place keeps its data. The parts that use it must be stopped before it is copied or cleared. */
export type Storage = {
  /** Glob patterns, relative to the installation's folder. */
  files: readonly string[];
  /** Whether it includes the installation's MongoDB database, if there is one. */
  hasDatabase?: boolean;
};

/** Writes a copy of some data into an installation. */
export type WriteCopy = (target: Installation) => Promise<void>;

export async function takeCopy(source: Installation, { files, hasDatabase }: Storage): Promise<WriteCopy> {
  const dir = source.resources.use(await tempDir('copy')).path;
  const database = hasDatabase && source.database ? await copyDatabase(source) : undefined;
  const names = globSync(files, { cwd: source.stack.dir });
  assert.ok(names.length > 0 || database, `nothing is stored in ${files}`);
  const copyFiles = async (from: string, to: string) => {
    for (const name of names)
      await cp(path.join(from, name), path.join(to, name), { recursive: true, verbatimSymlinks: true });
  };
  await copyFiles(source.stack.dir, dir);
  return async (target) => {
    await copyFiles(dir, target.stack.dir);
    await database?.(target);
  };
}

export async function clearStorage(installation: Installation, storage: Storage): Promise<void> {
  const { stack, database } = installation;
  for (const name of globSync(storage.files, { cwd: stack.dir }))
    await rm(path.join(stack.dir, name), { recursive: true });
  if (!storage.hasDatabase || database === undefined) return;
  await using client = connectMongo(installation);
  await client.db(database.name).dropDatabase();
}

async function copyDatabase(source: Installation): Promise<WriteCopy> {
  await using reader = connectMongo(source);
  const collections = await Promise.all(
    (await reader.db(source.database?.name).collections()).map(async (collection) => ({
      name: collection.collectionName,
      indexes: await collection.listIndexes().toArray(),
      documents: await collection.find({}, { promoteValues: false }).toArray(),
    })),
  );
  return async (target) => {
    await using writer = connectMongo(target);
    const db = writer.db(target.database?.name);
    for (const { name, indexes, documents } of collections) {
      await db.command({ createIndexes: name, indexes });
      if (documents.length > 0) await db.collection(name).insertMany(documents);
    }
  };
}

function connectMongo({ database }: Installation): MongoClient {
  const { url, user, password } = database?.mongo ?? assert.fail('no MongoDB');
  return new MongoClient(url, user === undefined ? {} : { auth: { username: user, password } });
}
