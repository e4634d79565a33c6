import { readRankInputsFromDatabase } from '../migrations/mongo-secrets-rank.ts';
import type { RankInputs } from '../migrations/secrets-rank.ts';
import { readInstallationId } from '../migrations/unmigrated.ts';
import { openConnection } from './connection.ts';
import { ignoreServerError, isLoginRefused, waitForLogin } from './errors.ts';
import { hasOlderEstate } from './migrate.ts';
import type { MongoOptions } from './options.ts';
import { describeForeignPillarsUse } from './ownership.ts';
import { comparePrivileges } from './privileges.ts';
import type { CreateRoleCommand } from './roles.ts';
import { createRowStore } from './rows.ts';

export type MongoAccessReport = {
  /** The user's roles, as `DATABASE.ROLE`. */
  roles: string[];
  /** The required privileges that the user does not have, such as `insert on pillars`. */
  lacks: string[];
  /** Whether the database holds an estate. False after an interrupted copy, or if the user lacks privileges. */
  hasEstate: boolean;
  /** Describes what another program keeps in the place of an estate. */
  foreignUse: string | undefined;
};

/**
 * Logs in and compares the user's privileges with a role, without writing anything.
 * @returns undefined if the user name or password is rejected
 * @throws ColonnadeError `misconfigured` | `unavailable`
 */
export async function inspectMongoAccess(
  options: MongoOptions,
  requiredRole: CreateRoleCommand,
): Promise<MongoAccessReport | undefined> {
  await using connection = openConnection(options);
  // `use` reports all other connection errors.
  if (await waitForLogin(connection.client.connect()).catch(isLoginRefused)) return undefined;
  return await connection.use(async () => {
    const { roles, missing } = await comparePrivileges(connection.db, requiredRole);
    const missingPrivileges = missing.flatMap(({ on, actions }) =>
      actions.map((action) => `${action} on ${on}`),
    );
    if (missingPrivileges.length > 0)
      return { roles, lacks: missingPrivileges, hasEstate: false, foreignUse: undefined };
    const hasEstate = (await connection.tables.meta.findOne({ _id: 'clock' }, connection.limit)) !== null;
    // pillar-merger's role may not list collections.
    const foreignUse = hasEstate
      ? undefined
      : await describeForeignPillarsUse(connection).catch(ignoreServerError);
    return { roles, lacks: missingPrivileges, hasEstate, foreignUse };
  });
}

/**
 * Reads the ID of the installation that a database belongs to, without writing anything.
 * @returns undefined if the database is not marked yet
 * @throws ColonnadeError `misconfigured` | `unavailable`
 */
export async function readMongoInstallationId(options: MongoOptions): Promise<string | undefined> {
  await using connection = openConnection(options);
  return await connection.use(() => readInstallationId(createRowStore(connection.tables, connection.limit)));
}

/** @throws ColonnadeError `misconfigured` | `unavailable` */
export async function needsMongoMigration(options: MongoOptions): Promise<boolean> {
  await using connection = openConnection(options);
  return await connection.use(() => hasOlderEstate(connection));
}

/** @throws ColonnadeError `misconfigured` | `unavailable` */
export async function readMongoRankInputs(options: MongoOptions): Promise<RankInputs> {
  await using connection = openConnection(options);
  return await readRankInputsFromDatabase(connection);
}
