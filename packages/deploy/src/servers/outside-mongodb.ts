// Checks a replica set that the operator runs. `deploy` never creates users there, because managed services often forbid it.
import { ColonnadeError } from '@colonnade/contracts';
import {
  apiRole,
  inspectMongo,
  type MongoInspection,
  mergerRole,
  type RoleCommand,
} from '@colonnade/estate-store';
import {
  ACCOUNTS,
  type Account,
  isOutsidePassword,
  OUTSIDE_CA,
  outsidePlaceOf,
  outsideUserOf,
} from '../config/outside-mongodb.ts';
import type { Installed } from '../hosts/installed.ts';
import type { Installation } from '../installation.ts';
import { type Finding, runCheck } from '../look.ts';
import { parseMongoUrl } from '../mongodb-url.ts';
import { messageOf, quote } from '../text.ts';

const TIMEOUT_MS = 10_000;

/** `commands` are for mongosh. */
type Problem = { text: string; commands: string[] };

type Warn = (warning: string) => void;

const refuse = (why: string) => new ColonnadeError('misconfigured', `nothing was changed: ${why}`);

const databaseOf = ({ description }: Installation) => parseMongoUrl(String(description.mongodb)).database;

function optionOf({ description }: Installation, name: string): string | undefined {
  const options = [...new URLSearchParams(description.mongodb?.split('?')[1])];
  return options.find(([key]) => key.toLowerCase() === name)?.[1];
}

/** Backups and restores touch the same collections as pillar-api, but a restore also deletes from all of them. */
function roleOf(account: Account, database: string): RoleCommand {
  if (account === 'pillar-merger') return mergerRole(database);
  const role = apiRole(database);
  if (account === 'pillar-api') return role;
  const actions = ['find', 'insert', 'update', 'remove', 'createCollection', 'createIndex', 'listIndexes'];
  const resource = { db: database, collection: '' };
  return { createRole: 'readWrite', privileges: [{ resource, actions }], roles: [] };
}

/** Returns the commands that create or update an account's role, and then create its user or grant the role. */
function commandsFor(site: Installation, account: Account, found?: MongoInspection): string[] {
  const db = databaseOf(site);
  const { createRole: role, ...rights } = roleOf(account, db);
  const run = (database: string, command: object) =>
    `db.getSiblingDB(${JSON.stringify(database)}).runCommand(${JSON.stringify(command)})`;
  if (account !== 'admin' && found?.roles.includes(`${db}.${role}`))
    return [run(db, { updateRole: role, ...rights })];
  const [user, roles] = [outsideUserOf(account), [{ role, db }]];
  const source = optionOf(site, 'authsource') ?? 'admin';
  return [
    ...(account === 'admin' ? [] : [run(db, { createRole: role, ...rights })]),
    found === undefined
      ? run(source, { createUser: user, pwd: 0, roles }).replace('"pwd":0', '"pwd":passwordPrompt()')
      : run(source, { grantRolesToUser: user, roles }),
  ];
}

function inspect(
  site: Installation,
  account: Account,
  onWarning?: Warn,
): Promise<MongoInspection | undefined> {
  const place = {
    ...outsidePlaceOf(site, account),
    selectTimeoutMs: site.timeoutMs ?? TIMEOUT_MS,
    onWarning,
  };
  return inspectMongo(place, roleOf(account, place.database)).catch((thrown) => {
    const cause = thrown instanceof Error && thrown.cause ? ` (${messageOf(thrown.cause)})` : '';
    throw new ColonnadeError(
      thrown instanceof ColonnadeError ? thrown.code : 'unavailable',
      `mongodb: ${messageOf(thrown)}${cause}. Check the URL, and ${site.secrets.path(OUTSIDE_CA)} if the replica set has its own CA`,
    );
  });
}

function askForPassword(site: Installation, account: Account): Problem {
  const text = `put the password of ${outsideUserOf(account)} in ${site.secrets.path(`mongodb-${account}`)}`;
  return { text, commands: commandsFor(site, account) };
}

/**
 * Checks the passwords' files without contacting MongoDB, which only the pods may be able to reach.
 * @throws ColonnadeError `misconfigured` with the commands that create the users
 */
export function requireOutsidePasswords(site: Installation): void {
  if (site.description.mongodb === undefined) return;
  const missing = ACCOUNTS.filter((account) => !site.secrets.has(`mongodb-${account}`));
  refuseProblems(missing.map((account) => askForPassword(site, account)));
}

async function findProblems(site: Installation, account: Account, onWarning?: Warn): Promise<Problem[]> {
  const [user, file] = [outsideUserOf(account), `mongodb-${account}`];
  const problem = (text: string, found?: MongoInspection) => [
    { text, commands: commandsFor(site, account, found) },
  ];
  if (!site.secrets.has(file)) return [askForPassword(site, account)];
  const found = await inspect(site, account, onWarning);
  if (found === undefined)
    return problem(`MongoDB has no user ${user} with the password in ${site.secrets.path(file)}`);
  if (found.lacks.length === 0) return [];
  const more = found.lacks.length > 3 ? ` and ${found.lacks.length - 3} more` : '';
  return problem(`${user} lacks ${found.lacks.slice(0, 3).join(', ')}${more}`, found);
}

const findAllProblems = async (site: Installation, onWarning?: Warn) =>
  (await Promise.all(ACCOUNTS.map((account) => findProblems(site, account, onWarning)))).flat();

/**
 * Logs in as each user, and checks its privileges.
 * @throws ColonnadeError `misconfigured` with the commands that create the missing roles and users; `unavailable`
 */
export async function checkOutsideUsers(site: Installation): Promise<void> {
  if (site.description.mongodb === undefined) return;
  const tls = optionOf(site, 'tls') ?? optionOf(site, 'ssl');
  const isEncrypted =
    tls === undefined ? site.description.mongodb.startsWith('mongodb+srv:') : tls === 'true';
  if (!isEncrypted && !site.secrets.has(OUTSIDE_CA))
    site.say(
      `warning: connections to MongoDB are not encrypted. Add tls=true to its URL, or add secrets/${OUTSIDE_CA}`,
    );
  const warnings = new Set<string>();
  const problems = await findAllProblems(site, (warning) => warnings.add(warning));
  for (const warning of warnings) site.say(`warning: ${warning}`);
  refuseProblems(problems);
}

function refuseProblems(problems: readonly Problem[]): void {
  if (problems.length === 0) return;
  const commands = problems.flatMap((one) => one.commands).join('\n  ');
  throw refuse(
    `${problems.map(({ text }) => text).join('; ')}\nA provider such as Atlas refuses the commands below, so use its console instead.\nTo set up the missing roles and users, run in mongosh:\n  ${commands}`,
  );
}

export async function examineOutsideMongodb(site: Installation): Promise<Finding[]> {
  if (site.description.mongodb === undefined) return [];
  const finding = await runCheck('mongodb', async () => {
    const problems = (await findAllProblems(site)).map(({ text }) => text);
    if (problems.length === 0) return 'all three users can log in and have their privileges';
    const printer = site.description.kubernetes
      ? 'the log of a new provision pod'
      : '"colonnade deploy apply --dry-run"';
    throw new Error(`${problems.join('; ')}: ${printer} prints the commands`);
  });
  return [finding];
}

/** @throws ColonnadeError `misconfigured` if another program's data is in the estate's place */
async function hasEstate(site: Installation): Promise<boolean> {
  const found = await inspect(site, 'admin');
  if (found?.foreignUse !== undefined) throw refuse(found.foreignUse);
  return found?.hasEstate === true;
}

/**
 * Keeps `apply` from pairing the hosts' keys with the wrong data, or regenerating a password that MongoDB still has.
 * @throws ColonnadeError `misconfigured`
 */
export async function checkOutsideEstate(
  site: Installation,
  installed: readonly Installed[],
  renewed: readonly string[],
): Promise<void> {
  const url = site.description.mongodb;
  if (url === undefined) return;
  const password = renewed.find((name) => isOutsidePassword(site, name));
  if (password !== undefined)
    throw refuse(
      `--renew cannot replace ${password}. Change the password in MongoDB and in that file, then apply`,
    );
  if (installed.length === 0 && (await hasEstate(site)))
    throw refuse(
      `the database ${databaseOf(site)} already has an estate, but the hosts have no keys for it. Name an empty database, and restore a backup if you need the data`,
    );
  const isMoved = installed.some(
    ({ part, files }) => part === 'pillar-api' && !files.start?.includes(`STORE_URL=${quote(url)}`),
  );
  if (isMoved && !(await hasEstate(site)))
    throw refuse(
      `"mongodb" has changed, and the database ${databaseOf(site)} has no estate. To move the data there, restore a backup`,
    );
}

/**
 * A restore can move the hosts' data aside, but it never deletes anything in the operator's database.
 * @throws ColonnadeError `misconfigured`
 */
export async function requireEmptyDatabase(site: Installation): Promise<void> {
  if (site.description.mongodb === undefined || !(await hasEstate(site))) return;
  throw refuse(
    `the database ${databaseOf(site)} already has an estate. Name an empty database in "mongodb", or stop pillar-api and drop this one`,
  );
}
