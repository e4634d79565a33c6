import { randomBytes } from 'node:crypto';
import { MongoClient } from 'mongodb';
import { findMongod, startReplicaSet } from './replica-set.ts';

export type TestMongo = AsyncDisposable & {
  /** The URL without credentials, which are in `user` and `password`. */
  readonly url: string;
  readonly user?: string;
  readonly password?: string;
  /** Returns a unique database name. The database is dropped on disposal. */
  freshDatabase: () => string;
};

/**
 * Returns false if a MongoDB is available or can be installed, and otherwise a skip reason that explains how to get
 * one.
 */
export async function skipWithoutMongo(): Promise<false | string> {
  if (process.env.MONGODB_URL) return false;
  return await skipWithoutMongod();
}

/** Like `skipWithoutMongo`, for a test that starts its own replica set. */
export async function skipWithoutMongod(): Promise<false | string> {
  return await findMongod().then(
    () => false,
    (error: Error) => error.message,
  );
}

/**
 * Returns a MongoDB that tests share: the one at `MONGODB_URL`, which `npm test` starts once, or else a replica set
 * owned by this process. A test that kills or configures servers should use `startReplicaSet` instead.
 */
export async function startTestMongo(): Promise<TestMongo> {
  if (process.env.MONGODB_URL) return useSharedMongo(process.env.MONGODB_URL);
  const replicaSet = await startReplicaSet();
  return {
    url: replicaSet.url,
    freshDatabase: generateDatabaseName,
    [Symbol.asyncDispose]: replicaSet[Symbol.asyncDispose],
  };
}

export function generateDatabaseName(): string {
  return `colonnade_${randomBytes(6).toString('hex')}`;
}

function useSharedMongo(connectionString: string): TestMongo {
  const [, scheme, , user, password, rest] =
    /^(mongodb(?:\+srv)?:\/\/)(([^:@/]*)(?::([^@/]*))?@)?(.*)$/u.exec(connectionString) ?? [];
  const account = {
    ...(user === undefined ? {} : { user: decodeURIComponent(user) }),
    ...(password === undefined ? {} : { password: decodeURIComponent(password) }),
  };
  const names: string[] = [];
  return {
    url: `${scheme}${rest}`,
    ...account,
    freshDatabase: () => {
      const name = generateDatabaseName();
      names.push(name);
      return name;
    },
    [Symbol.asyncDispose]: async () => {
      await using client = new MongoClient(connectionString);
      for (const name of names) await client.db(name).dropDatabase();
    },
  };
}

/** Returns the settings that point the services at this test's database. */
export function buildStoreEnv(mongo: { url: string; user?: string; password?: string }, database: string) {
  const [hosts, options = ''] = mongo.url.split('/?');
  return {
    STORE_URL: `${hosts?.replace(/\/$/u, '')}/${database}?${options}`,
    ...(mongo.user === undefined ? {} : { STORE_USER: mongo.user }),
    ...(mongo.password === undefined ? {} : { STORE_PASSWORD: mongo.password }),
  };
}
