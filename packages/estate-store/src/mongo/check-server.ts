// Checks a MongoDB's version, topology and limits, and the user's privileges, before the first operation.
import { ColonnadeError } from '@colonnade/contracts';
import type { Db, Document } from 'mongodb';
import { ignoreServerError, waitForLogin } from './errors.ts';
import type { MongoOptions } from './options.ts';
import { comparePrivileges } from './privileges.ts';
import type { CreateRoleCommand } from './roles.ts';

/** MongoDB 5.0, which allows `$` in the names of nested fields. */
const MIN_WIRE_VERSION = 13;
const DOCUMENT_BYTES = 16 * 1024 * 1024;

/**
 * @param role the privileges to warn about. Their lack is not an error, because most operations may still work
 * @throws ColonnadeError `misconfigured` with every problem; or the driver's error
 */
export async function checkServer(db: Db, options: MongoOptions, role?: CreateRoleCommand): Promise<void> {
  // The driver connects automatically only once, so it would stay closed if the server was down at first use.
  await waitForLogin(db.client.connect());
  const hello = await db.command({ hello: 1 });
  const { onWarning, user } = options;
  if (onWarning !== undefined) {
    const privilegeWarnings = role && user ? await checkPrivileges(db, user, role) : [];
    for (const warning of [...listRisks(hello, db.client.options.directConnection), ...privilegeWarnings])
      onWarning(warning);
  }
  const problems = listProblems(hello);
  if (problems.length > 0) throw new ColonnadeError('misconfigured', problems.join('; '));
}

function listProblems({ setName, msg, maxWireVersion }: Document): string[] {
  return [
    Number(maxWireVersion) < MIN_WIRE_VERSION && 'the MongoDB server is older than 5.0: upgrade it',
    setName === undefined &&
      msg !== 'isdbgrid' &&
      'the MongoDB server is not a member of a replica set, which transactions need: set replication.replSetName and run rs.initiate()',
  ].filter((problem) => problem !== false);
}

function listRisks({ arbiters = [], hosts = [], maxBsonObjectSize }: Document, isDirect: boolean): string[] {
  return [
    arbiters.length > 0 &&
      `MongoDB has an arbiter (${arbiters.join(', ')}), which cannot confirm writes, so losing another member can stop writes and merges. Replace it with a member that holds data`,
    isDirect &&
      hosts.length > 1 &&
      'the MongoDB URL sets directConnection, so Colonnade stops working when another member becomes the primary. Remove that option',
    maxBsonObjectSize < DOCUMENT_BYTES &&
      `MongoDB limits documents to ${maxBsonObjectSize} bytes, so large pillars may fail. Ask your provider for the usual 16 MiB`,
  ].filter((risk) => risk !== false);
}

async function checkPrivileges(db: Db, user: string, role: CreateRoleCommand): Promise<string[]> {
  const { missing = [] } = (await comparePrivileges(db, role).catch(ignoreServerError)) ?? {};
  if (missing.length === 0) return [];
  const groups = Array.from(
    Map.groupBy(missing, ({ actions }) => actions.join(', ')),
    ([actions, privileges]) => `${actions} on ${privileges.map(({ on }) => on).join(', ')}`,
  );
  return [
    `the MongoDB user ${user} lacks ${groups.join('; ')}. Give it the role ${role.createRole}, as "node lib/provision.cjs mongo-roles ${db.databaseName}" prints it`,
  ];
}
