// Checks a replica set that the operator runs. `deploy` never creates users there, because managed services often forbid it.
import { ColonnadeError, formatShortList, shellQuote } from '@colonnade/contracts';
import {
  buildApiRole,
  buildMergerRole,
  type CreateRoleCommand,
  inspectMongoAccess,
  type MongoAccessReport,
  readStoreInstallationId,
} from '@colonnade/estate-store';
import {
  EXTERNAL_MONGODB_CA_FILE,
  getExternalMongodbLocation,
  getExternalUsername,
  isExternalMongodbPasswordFile,
  MONGODB_ACCOUNTS,
  type MongodbAccount,
} from '../config/external-mongodb.ts';
import { type DoctorFinding, runCheck } from '../doctor-finding.ts';
import type { InstalledInstance } from '../hosts/installed.ts';
import type { Installation } from '../installation.ts';
import { parseMongoUrl } from '../mongodb-url.ts';
import { assertRehearsalOwnsDatabase, isRehearsal } from '../rehearsal.ts';
import { getErrorMessage } from '../text.ts';
import { fetchInstallationId } from './nats.ts';

const TIMEOUT_MS = 10_000;

/** `commands` are for mongosh. */
type AccountProblem = { text: string; commands: string[] };

type Warn = (warning: string) => void;

const createRefusal = (reason: string) =>
  new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);

const getDatabaseName = ({ config }: Installation) => parseMongoUrl(String(config.mongodb)).database;

function findUrlOption({ config }: Installation, name: string): string | undefined {
  const options = [...new URLSearchParams(config.mongodb?.split('?')[1])];
  return options.find(([key]) => key.toLowerCase() === name)?.[1];
}

/** Backups and restores touch the same collections as pillar-api, but a restore also deletes from all of them. */
function buildRole(account: MongodbAccount, database: string): CreateRoleCommand {
  if (account === 'pillar-merger') return buildMergerRole(database);
  const role = buildApiRole(database);
  if (account === 'pillar-api') return role;
  const actions = ['find', 'insert', 'update', 'remove', 'createCollection', 'createIndex', 'listIndexes'];
  const resource = { db: database, collection: '' };
  return { createRole: 'readWrite', privileges: [{ resource, actions }], roles: [] };
}

/** Returns the commands that create or update an account's role, and then create its user or grant the role. */
function buildSetupCommands(
  site: Installation,
  account: MongodbAccount,
  inspection?: MongoAccessReport,
): string[] {
  const db = getDatabaseName(site);
  const { createRole: role, ...permissions } = buildRole(account, db);
  const formatCommand = (database: string, command: object) =>
    `db.getSiblingDB(${JSON.stringify(database)}).runCommand(${JSON.stringify(command)})`;
  if (account !== 'admin' && inspection?.roles.includes(`${db}.${role}`))
    return [formatCommand(db, { updateRole: role, ...permissions })];
  const user = getExternalUsername(account);
  const roles = [{ role, db }];
  const source = findUrlOption(site, 'authsource') ?? 'admin';
  return [
    ...(account === 'admin' ? [] : [formatCommand(db, { createRole: role, ...permissions })]),
    inspection === undefined
      ? formatCommand(source, { createUser: user, pwd: 0, roles }).replace(
          '"pwd":0',
          '"pwd":passwordPrompt()',
        )
      : formatCommand(source, { grantRolesToUser: user, roles }),
  ];
}

function inspect(
  site: Installation,
  account: MongodbAccount,
  onWarning?: Warn,
): Promise<MongoAccessReport | undefined> {
  const location = {
    ...getExternalMongodbLocation(site, account),
    selectTimeoutMs: site.timeoutMs ?? TIMEOUT_MS,
    onWarning,
  };
  return inspectMongoAccess(location, buildRole(account, location.database)).catch((error) => {
    const cause = error instanceof Error && error.cause ? ` (${getErrorMessage(error.cause)})` : '';
    throw new ColonnadeError(
      error instanceof ColonnadeError ? error.code : 'unavailable',
      `mongodb: ${getErrorMessage(error)}${cause}. Check the URL, and ${site.secrets.path(EXTERNAL_MONGODB_CA_FILE)} if the replica set has its own CA`,
    );
  });
}

function buildMissingPasswordProblem(site: Installation, account: MongodbAccount): AccountProblem {
  const text = `put the password of ${getExternalUsername(account)} in ${site.secrets.path(`mongodb-${account}`)}`;
  return { text, commands: buildSetupCommands(site, account) };
}

/**
 * Checks the passwords' files without contacting MongoDB, which only the pods may be able to reach.
 * @throws ColonnadeError `misconfigured` with the commands that create the users
 */
export function requireExternalMongodbPasswords(site: Installation): void {
  if (site.config.mongodb === undefined) return;
  const missing = MONGODB_ACCOUNTS.filter((account) => !site.secrets.has(`mongodb-${account}`));
  assertNoProblems(missing.map((account) => buildMissingPasswordProblem(site, account)));
}

async function findProblems(
  site: Installation,
  account: MongodbAccount,
  onWarning?: Warn,
): Promise<AccountProblem[]> {
  const user = getExternalUsername(account);
  const file = `mongodb-${account}`;
  const toProblems = (text: string, inspection?: MongoAccessReport) => [
    { text, commands: buildSetupCommands(site, account, inspection) },
  ];
  if (!site.secrets.has(file)) return [buildMissingPasswordProblem(site, account)];
  const inspection = await inspect(site, account, onWarning);
  if (inspection === undefined)
    return toProblems(`MongoDB has no user ${user} with the password in ${site.secrets.path(file)}`);
  if (inspection.lacks.length === 0) return [];
  return toProblems(`${user} lacks ${formatShortList(inspection.lacks, 3)}`, inspection);
}

const findAllProblems = async (site: Installation, onWarning?: Warn) =>
  (await Promise.all(MONGODB_ACCOUNTS.map((account) => findProblems(site, account, onWarning)))).flat();

/**
 * Logs in as each user, and checks its privileges.
 * @throws ColonnadeError `misconfigured` with the commands that create the missing roles and users; `unavailable`
 */
export async function requireExternalMongodbUsers(site: Installation): Promise<void> {
  if (site.config.mongodb === undefined) return;
  const tls = findUrlOption(site, 'tls') ?? findUrlOption(site, 'ssl');
  const isEncrypted = tls === undefined ? site.config.mongodb.startsWith('mongodb+srv:') : tls === 'true';
  if (!isEncrypted && !site.secrets.has(EXTERNAL_MONGODB_CA_FILE))
    site.print(
      `warning: connections to MongoDB are not encrypted. Add tls=true to its URL, or add secrets/${EXTERNAL_MONGODB_CA_FILE}`,
    );
  const warnings = new Set<string>();
  const problems = await findAllProblems(site, (warning) => warnings.add(warning));
  for (const warning of warnings) site.print(`warning: ${warning}`);
  assertNoProblems(problems);
}

function assertNoProblems(problems: readonly AccountProblem[]): void {
  if (problems.length === 0) return;
  const commands = problems.flatMap((problem) => problem.commands).join('\n  ');
  throw createRefusal(
    `${problems.map(({ text }) => text).join('; ')}\nA provider such as Atlas refuses the commands below, so use its console instead.\nTo set up the missing roles and users, run in mongosh:\n  ${commands}`,
  );
}

export async function checkExternalMongodb(site: Installation): Promise<DoctorFinding[]> {
  if (site.config.mongodb === undefined) return [];
  const finding = await runCheck('mongodb', async () => {
    const problems = (await findAllProblems(site)).map(({ text }) => text);
    if (problems.length === 0) return 'all three users can log in and have their privileges';
    const commandSource = site.config.kubernetes
      ? 'the log of a new provision pod'
      : '"colonnade deploy apply --dry-run"';
    throw new Error(`${problems.join('; ')}: ${commandSource} prints the commands`);
  });
  return [finding];
}

/** @throws ColonnadeError `misconfigured` if another program's data is in the estate's place */
export async function hasEstate(site: Installation): Promise<boolean> {
  const inspection = await inspect(site, 'admin');
  if (inspection?.foreignUse !== undefined) throw createRefusal(inspection.foreignUse);
  return inspection?.hasEstate === true;
}

/**
 * Keeps `apply` from pairing the hosts' keys with the wrong data, or regenerating a password that MongoDB still has.
 * @param hostsHaveData the hosts still have their keys after `deploy uninstall`, although nothing is installed
 * @throws ColonnadeError `misconfigured`
 */
export async function assertExternalDatabaseMatchesHosts(
  site: Installation,
  installed: readonly InstalledInstance[],
  renewed: readonly string[],
  hostsHaveData = false,
): Promise<void> {
  const url = site.config.mongodb;
  if (url === undefined) return;
  const password = renewed.find((name) => isExternalMongodbPasswordFile(site, name));
  if (password !== undefined)
    throw createRefusal(
      `--renew cannot replace ${password}. Change the password in MongoDB and in that file, then apply`,
    );
  const isMoved = installed.some(
    ({ part, files }) => part === 'pillar-api' && !files.start?.includes(`STORE_URL=${shellQuote(url)}`),
  );
  if (isMoved || !installed.some(({ part }) => part === 'pillar-api')) assertRehearsalOwnsDatabase(site);
  if (installed.length === 0 && !hostsHaveData && (await hasEstate(site)))
    throw createRefusal(
      `the database ${getDatabaseName(site)} already has an estate, but the hosts have no keys for it. Name an empty database, and restore a backup if you need the data`,
    );
  if (isMoved && !(await hasEstate(site)))
    throw createRefusal(
      `"mongodb" has changed, and the database ${getDatabaseName(site)} has no estate. To move the data there, restore a backup`,
    );
  // If crypto-kms can't tell us, pillar-api still notices a foreign store when it starts.
  if (isMoved) await assertDatabaseBelongsTo(site, await fetchInstallationId(site).catch(() => undefined));
}

const readDatabaseOwner = (site: Installation) =>
  readStoreInstallationId({
    ...getExternalMongodbLocation(site, 'admin'),
    selectTimeoutMs: site.timeoutMs ?? TIMEOUT_MS,
  });

/** @throws ColonnadeError `misconfigured` if both IDs are known, and differ */
export async function assertDatabaseBelongsTo(
  site: Installation,
  expected: string | undefined,
): Promise<void> {
  const actual = await readDatabaseOwner(site);
  if (expected === undefined || actual === undefined || actual === expected) return;
  throw createRefusal(
    `the database ${getDatabaseName(site)} belongs to the installation ${actual}, but the hosts' keys belong to ${expected}. Correct "mongodb" in colonnade.yaml`,
  );
}

/**
 * A restore can move the hosts' data aside, but it never deletes anything in the operator's database.
 * @throws ColonnadeError `misconfigured`
 */
export async function requireEmptyDatabase(site: Installation): Promise<void> {
  if (site.config.mongodb === undefined || !(await hasEstate(site))) return;
  // A pod can't tell whether it belongs to a rehearsal.
  const mayBeRehearsal = isRehearsal(site) || site.config.kubernetes !== undefined;
  const condition = mayBeRehearsal ? ', unless production still uses it' : '';
  throw createRefusal(
    `the database ${getDatabaseName(site)} already has an estate. Name an empty database in "mongodb", or stop pillar-api and drop this one${condition}`,
  );
}
