import { createBundledCli, getStackEnv, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { buildStoreEnv, startTestMongo } from '@colonnade/test-support/mongo';
import { startTestStack } from '@colonnade/test-support/stack';
import { MongoClient } from 'mongodb';
import { SALT_BOX_KEY, seedSaltBox } from './database.ts';

export type SaltBoxWorld = Awaited<ReturnType<typeof startSaltBoxWorld>>;

/** Starts an empty Colonnade, the CLI, and a MongoDB with the estate from `database.ts`. Nothing is adopted yet. */
export async function startSaltBoxWorld(options: Parameters<typeof startTestStack>[0] = {}) {
  await using startup = new AsyncDisposableStack();
  const mongo = startup.use(await startTestMongo());
  const { user, password = '' } = mongo;
  const client = startup.use(new MongoClient(mongo.url, user ? { auth: { username: user, password } } : {}));
  const colonnade = startup.use(await startTestStack(options));
  const cli = startup.use(await createBundledCli(getStackEnv(colonnade)));
  const account = user
    ? ['--user', user, '--password-file', await writePrivateFile(cli.dir, 'password', password)]
    : [];
  const key = ['--key-file', await writePrivateFile(cli.dir, 'saltbox.key', `${SALT_BOX_KEY}\n`)];
  /** Returns an empty database, and the arguments that point `adopt` at it. */
  const freshDatabase = () => {
    const db = client.db(mongo.freshDatabase());
    const url = buildStoreEnv(mongo, db.databaseName).STORE_URL;
    return { db, from: ['--from', url, ...account], store: ['--store', url, ...account] };
  };
  const saltBox = freshDatabase();
  await seedSaltBox(saltBox.db);
  const resources = startup.move();
  return {
    colonnade,
    cli,
    saltBox,
    key,
    freshDatabase,
    /** Runs the bundled CLI's `adopt` on the filled database, with the correct key. */
    adopt: (...extraArgs: string[]) => cli.spawn(['adopt', ...saltBox.from, ...key, ...extraArgs]),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
