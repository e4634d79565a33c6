// Finds the pillars behind the name that a tree looks up. Where there is a choice, the user must make it.
import type { TypedApiClient } from '@colonnade/api-client';
import { findSecretValues, toLookup } from '@colonnade/api-client/lookups';
import {
  BULK_MEDIA_TYPES,
  ColonnadeError,
  getRolePermissions,
  LOOKUP_COLLECTION_SUFFIX,
  LOOKUP_ENV_SEPARATOR,
  LOOKUP_PILLAR_PREFIX,
  toLookupPillarName,
} from '@colonnade/contracts';
import { formatShortList } from '@colonnade/contracts/short-list';
import type { OptionSpec, ParsedOptions } from '../command.ts';
import { NotFoundWithHint, usageError, usageErrorWithoutHelp } from '../errors.ts';
import { searchPillars } from '../search-pillars.ts';
import type { Session } from '../session.ts';
import type { Pillar, PillarTargetFields } from '../terminal/results.ts';
import {
  describeTarget,
  findDeleted,
  formatTargetOptions,
  getPillarTarget,
  parseTargetOptions,
  type TargetOptions,
} from './target.ts';

export const SECRET_SCOPE_OPTIONS = {
  master: {
    value: 'ID',
    minionOption: 'minion',
    help: 'in this master’s collection ID.secrets; with --minion, that minion’s master',
  },
  collection: { value: 'ID', help: 'in this collection' },
  minion: { value: 'ID', help: 'in this minion’s own scope' },
  base: { alias: 'root', help: 'in the scope base, which every master’s minions have' },
} satisfies Record<string, OptionSpec>;

const MAX_COLLECTIONS_NAMED = 5;

export type SecretOptions = ParsedOptions<typeof SECRET_SCOPE_OPTIONS> & { env?: string | undefined };
type StoredValue = PillarTargetFields & { pid: string; name: string; hidden?: boolean | undefined };

/** Converts the scope to the options of `pillar`, whose --env means something else. */
function toTargetOptions({ base, collection, minion, master }: SecretOptions): TargetOptions {
  if (master === undefined || minion !== undefined) return { base, collection, minion, master };
  if (base || collection !== undefined)
    throw usageError(`use either --master or --${base ? 'base' : 'collection'}, not both`);
  return { base, collection: master + LOOKUP_COLLECTION_SUFFIX, minion, master: undefined };
}

export function createScopeFilter(options: SecretOptions): (value: StoredValue) => boolean {
  const target = parseTargetOptions(toTargetOptions(options));
  return (value) => target === undefined || describeScope(value) === describeTarget(target);
}

export function describeScope(value: PillarTargetFields): string {
  const target = getPillarTarget(value);
  return target === undefined ? value.pillarenv : describeTarget(target);
}

/** `base` stands for the shared value. */
export function getValueEnv(value: StoredValue): string {
  return toLookup(value)?.env ?? 'base';
}

/** Catches the name of a pillar, which would get the prefix twice or choose an environment. */
export function assertTreeName(name: string): void {
  if (name === '') throw usageError('the name is empty');
  if (name.startsWith(LOOKUP_PILLAR_PREFIX))
    throw usageErrorWithoutHelp(`use the name that the tree looks up, without ${LOOKUP_PILLAR_PREFIX}`);
  if (name.includes(LOOKUP_ENV_SEPARATOR))
    throw usageErrorWithoutHelp('use the name that the tree looks up, and give the environment with --env');
}

/** Lists the name's values that the caller may see, in the scope that the options give or else in all. */
export async function listValues(
  api: TypedApiClient,
  name: string,
  options: SecretOptions,
): Promise<Pillar[]> {
  assertTreeName(name);
  const isInScope = createScopeFilter(options);
  const values = await findSecretValues(name, (name_prefix) =>
    Array.fromAsync(searchPillars(api, { name_prefix })),
  );
  return values.filter(isInScope);
}

/** Lists the deleted pillars that held this value, but only the last one of each scope. */
export async function listDeletedValues(
  api: TypedApiClient,
  name: string,
  options: SecretOptions,
): Promise<StoredValue[]> {
  const deleted = await findDeleted(api, toLookupPillarName({ name, env: options.env }));
  const byScope = Map.groupBy(deleted.filter(createScopeFilter(options)), ({ pillarenv }) => pillarenv);
  return [...byScope.values()].flatMap((values) => values.slice(0, 1));
}

/**
 * Checks that there are values, and that they share a scope.
 * @param matches the values that the options select
 * @param all the name's values, for a hint if nothing matches
 * @throws ColonnadeError `not_found` | `misconfigured`, naming the options to add
 */
export function requireOneScope<Value extends StoredValue>(
  name: string,
  options: SecretOptions,
  matches: readonly Value[],
  all: readonly StoredValue[],
): [Value, ...Value[]] {
  const [first, ...others] = matches;
  if (first === undefined) throw buildNotFoundError(name, options, all);
  const choices = new Set(matches.map(formatScopeOptions));
  if (choices.size === 1) return [first, ...others];
  throw usageErrorWithoutHelp(
    `${name} is in several scopes; add one of these:\n    ${[...choices].join('\n    ')}`,
  );
}

export function buildNotFoundError(name: string, options: SecretOptions, all: readonly StoredValue[]): Error {
  const target = parseTargetOptions(toTargetOptions(options));
  const place = target === undefined ? '' : ` in ${describeTarget(target)}`;
  if (all.length === 0) return new ColonnadeError('not_found', `there is no secret "${name}"${place}`);
  const { env = 'base' } = options;
  const missing = env === 'base' ? 'no shared value' : `no value of its own for ${env}`;
  return new NotFoundWithHint(`${name} has ${missing}${place}; use ${formatEnvChoices(all)}`);
}

export function formatEnvChoices(values: readonly StoredValue[]): string {
  return [...new Set(values.map(getValueEnv))]
    .map((env) => (env === 'base' ? '--env base (the shared value)' : `--env ${env}`))
    .join(' or ');
}

function formatScopeOptions(value: StoredValue): string {
  const { tgt_type, pillarenv, pid } = value;
  const hasOptions = tgt_type === 'collection' || tgt_type === 'minion' || pillarenv === 'base';
  return hasOptions
    ? formatTargetOptions(value)
    : `for the one in ${pillarenv}, use "colonnade pillar" with ${pid}`;
}

/**
 * Chooses the scope of a new value: the one that the options give, that of the name's other values, or else the only
 * master's collection, which is created if necessary.
 * @throws ColonnadeError `misconfigured` if there is a choice
 */
export async function prepareScope(
  session: Session,
  name: string,
  options: SecretOptions,
): Promise<TargetOptions> {
  const api = session.api();
  const values = await listValues(api, name, options);
  const { base, collection, minion } = options;
  if (base || collection !== undefined || minion !== undefined) return toTargetOptions(options);
  if (values.length > 0) {
    const target = getPillarTarget(requireOneScope(name, options, values, values)[0]);
    return {
      base: target?.tgt_type === 'root',
      env: target && 'env' in target ? target.env : undefined,
      collection: target?.tgt_type === 'collection' ? target.collection_id : undefined,
      minion: target?.tgt_type === 'minion' ? target.minion_id : undefined,
      master: target?.tgt_type === 'minion' ? target.master : undefined,
    };
  }
  const { roles } = await api.call('GET /whoami');
  const permissions = getRolePermissions(roles);
  const collections = (await api.readAll('GET /collections', {})).map(({ id }) => id);
  if (!permissions.has('pillar:write') && options.master === undefined)
    throw buildNarrowRoleError(name, collections);
  const master = options.master ?? (await findOnlyMaster(api));
  if (!collections.includes(master + LOOKUP_COLLECTION_SUFFIX) && permissions.has('collection:write'))
    await createSecretsCollection(session, master);
  return toTargetOptions({ ...options, master });
}

/** A narrow role may not see every master, so it always says where a new name goes. */
function buildNarrowRoleError(name: string, collections: readonly string[]): Error {
  const choices = formatShortList(collections, MAX_COLLECTIONS_NAMED);
  return usageErrorWithoutHelp(
    `your role can't write everywhere, so say where ${name} goes: add --collection ID${choices && ` (you can see ${choices})`}`,
  );
}

async function findOnlyMaster(api: TypedApiClient): Promise<string> {
  const [master, ...others] = (await api.readAll('GET /masters', {})).map(({ id }) => id);
  if (master === undefined)
    throw usageErrorWithoutHelp(
      'there is no master yet: run "colonnade master create", or add --collection ID',
    );
  if (others.length === 0) return master;
  const choices = [master, ...others].map((id) => `--master ${id}`);
  throw usageErrorWithoutHelp(`there are several masters: add ${choices.join(' or ')}`);
}

/** An import writes the collection and its rule in one change, so that it never exists without its members. */
async function createSecretsCollection({ api, out, review }: Session, master: string): Promise<void> {
  // This fails for a misspelled master.
  await api().call('GET /masters/:id', { params: { id: master } });
  const id = master + LOOKUP_COLLECTION_SUFFIX;
  const rule = { field: 'master', op: 'eq', value: master };
  if (review === 'git')
    throw usageErrorWithoutHelp(
      `the collection ${id} doesn't exist yet: add it to your files, with the rule ${JSON.stringify(rule)}`,
    );
  if (review === 'propose')
    out.note(
      `${id} doesn't exist yet, so this proposes only that collection; once it is applied, run this command again`,
    );
  const body = new Blob([
    JSON.stringify({ kind: 'collection', id, name: `Secrets of ${master}`, rule }),
  ]).stream();
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };
  const { problems } = await api().upload('POST /import', { query: { format: 'json' }, body, headers });
  if (problems[0] !== undefined)
    throw new ColonnadeError('unprocessable', `the collection ${id} can't be created: ${problems[0].detail}`);
  out.note(`created the collection ${id}, which holds every minion of ${master}`);
}
