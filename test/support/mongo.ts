import { randomBytes } from 'node:crypto';
import { MongoClient } from 'mongodb';
import { findMongod, startReplicaSet } from './replica-set.ts';

export type TestMongo = AsyncDisposable & {
  /** Without user and password, which stand beside it. */
  readonly url: string;
  readonly user?: string;
  readonly password?: string;
  /** The name of a database nobody else uses; it goes when this is disposed of. */
  freshDatabase: () => string;
};

/** What to hand to a test's `skip`: false when there is a MongoDB or one can be installed, else how to get it. */
export async function skipWithoutMongo(): Promise<false | string> {
  if (process.env.MONGODB_URL) return false;
  return await skipWithoutMongod();
}

/** The same for a test that starts a replica set of its own. */
export async function skipWithoutMongod(): Promise<false | string> {
  return await findMongod().then(
    () => false,
    (error: Error) => error.message,
  );
}

/**
 * A MongoDB that tests share: the one of `MONGODB_URL`, which `npm test` sets to a replica set that it starts once, else
 * a replica set of this process. A test that kills or sets up servers starts its own: `startReplicaSet`.
 */
export async function mongoForTests(): Promise<TestMongo> {
  if (process.env.MONGODB_URL) return shareMongo(process.env.MONGODB_URL);
  const own = await startReplicaSet();
  return { url: own.url, freshDatabase: nameDatabase, [Symbol.asyncDispose]: own[Symbol.asyncDispose] };
}

/** The name of a database that nobody else uses. */
export function nameDatabase(): string {
  return `colonnade_${randomBytes(6).toString('hex')}`;
}

function shareMongo(text: string): TestMongo {
  const [, scheme, , user, password, rest] =
    /^(mongodb(?:\+srv)?:\/\/)(([^:@/]*)(?::([^@/]*))?@)?(.*)$/u.exec(text) ?? [];
  const account = {
    ...(user === undefined ? {} : { user: decodeURIComponent(user) }),
    ...(password === undefined ? {} : { password: decodeURIComponent(password) }),
  };
  const names: string[] = [];
  return {
    url: `${scheme}${rest}`,
    ...account,
    freshDatabase: () => {
      const name = nameDatabase();
      names.push(name);
      return name;
    },
    [Symbol.asyncDispose]: async () => {
      await using client = new MongoClient(text);
      for (const name of names) await client.db(name).dropDatabase();
    },
  };
}

/** Where the services find the database of this test. */
export function storeEnv(mongo: { url: string; user?: string; password?: string }, database: string) {
  const [hosts, options = ''] = mongo.url.split('/?');
  return {
    STORE_URL: `${hosts?.replace(/\/$/u, '')}/${database}?${options}`,
    ...(mongo.user === undefined ? {} : { STORE_USER: mongo.user }),
    ...(mongo.password === undefined ? {} : { STORE_PASSWORD: mongo.password }),
  };
}
