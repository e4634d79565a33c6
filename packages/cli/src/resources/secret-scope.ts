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
import { findClosestName } from '@colonnade/contracts/closest';
import { formatShortList } from '@colonnade/contracts/short-list';
import type { OptionSpec, ParsedOptions } from '../command.ts';
import { NotFoundWithHint, usageError, usageErrorWithoutHelp } from '../errors.ts';
import { searchPillars } from '../search-pillars.ts';
import type { Session } from '../session.ts';
import { fetchResourceNames } from '../terminal/resource-names.ts';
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

const MAX_SCOPES_NAMED = 5;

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

/** Lists the name's values that the caller may see, in every scope. */
export async function listValues(api: TypedApiClient, name: string): Promise<Pillar[]> {
  assertTreeName(name);
  return await findSecretValues(name, (name_prefix) => Array.fromAsync(searchPillars(api, { name_prefix })));
}

/** Keeps the values of the scope and the environment that the options give, if they give any. */
export function selectValues(values: readonly Pillar[], options: SecretOptions): Pillar[] {
  return values
    .filter(createScopeFilter(options))
    .filter((value) => options.env === undefined || getValueEnv(value) === options.env);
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
  const inScope = all.filter(createScopeFilter(options));
  if (inScope.length === 0)
    return new NotFoundWithHint(`${name} has no value${place}; it is in ${formatScopes(all)}`);
  const { env = 'base' } = options;
  const missing = env === 'base' ? 'no shared value' : `no value of its own for ${env}`;
  return new NotFoundWithHint(`${name} has ${missing}${place}; use ${formatEnvChoices(inScope)}`);
}

function formatScopes(values: readonly StoredValue[]): string {
  return formatShortList([...new Set(values.map(describeScope))], MAX_SCOPES_NAMED);
}

export function formatEnvChoices(values: readonly StoredValue[]): string {
  return [...new Set(values.map(getValueEnv))]
    .map((env) => (env === 'base' ? '--env base (the shared value)' : `--env ${env}`))
    .join(' or ');
}

/** Tasks and root environments other than `base` can hold a lookup secret, but lookups don't search them. */
function isInSearchedScope({ tgt_type, pillarenv }: StoredValue): boolean {
  return tgt_type === 'collection' || tgt_type === 'minion' || pillarenv === 'base';
}

function formatScopeOptions(value: StoredValue): string {
  return isInSearchedScope(value)
    ? formatTargetOptions(value)
    : `for the one in ${value.pillarenv}, use "colonnade pillar" with ${value.pid}`;
}

/**
 * Chooses the scope of a new value: the one that the options give, that of the name's other values, or else the only
 * master's collection, which is created if necessary.
 * @throws ColonnadeError `misconfigured` if there is a choice, or `conflict` if the value exists
 */
export async function prepareScope(
  session: Session,
  name: string,
  options: SecretOptions,
): Promise<TargetOptions> {
  const api = session.api();
  const all = await listValues(api, name);
  const { base, collection, minion, env = 'base' } = options;
  const values = all.filter(isInSearchedScope).filter(createScopeFilter(options));
  if (values.length > 0) {
    const [first] = requireOneScope(name, options, values, all);
    if (values.some((value) => getValueEnv(value) === env))
      throw new ColonnadeError(
        'conflict',
        `${name} already has ${env === 'base' ? 'a shared value' : `a value for ${env}`} in ${describeScope(first)}; change it with "colonnade secret replace"`,
      );
    const target = getPillarTarget(first);
    return {
      base: target?.tgt_type === 'root',
      collection: target?.tgt_type === 'collection' ? target.collection_id : undefined,
      minion: target?.tgt_type === 'minion' ? target.minion_id : undefined,
      master: target?.tgt_type === 'minion' ? target.master : undefined,
    };
  }
  if (env !== 'base') await checkLoneValue(session, name, options, all);
  if (base || collection !== undefined || minion !== undefined) return toTargetOptions(options);
  const { roles } = await api.call('GET /whoami');
  const permissions = getRolePermissions(roles);
  if (!permissions.has('pillar:write') && options.master === undefined)
    throw buildNarrowRoleError(
      name,
      (await api.readAll('GET /collections', {})).map(({ id }) => id),
    );
  const master = options.master ?? (await findOnlyMaster(api));
  const params = { id: master + LOOKUP_COLLECTION_SUFFIX };
  if (permissions.has('collection:write') && !(await api.tryCall('GET /collections/:id', { params })))
    await createSecretsCollection(session, master);
  return toTargetOptions({ ...options, master });
}

/** Under a misspelled name or in too wide a scope, an environment's value leaves its files with the shared one. */
async function checkLoneValue(
  { api, out }: Session,
  name: string,
  options: SecretOptions,
  all: readonly StoredValue[],
): Promise<void> {
  const hasScope = parseTargetOptions(toTargetOptions(options)) !== undefined;
  if (all.length > 0) {
    if (hasScope)
      out.note(
        `warning: the other values of ${name} are in ${formatScopes(all)}, and a narrower scope's shared value overrides this one`,
      );
    return;
  }
  const closest = findClosestName(name, await fetchResourceNames(api, [], 'secret', { prefix: '' }));
  const problem = `${name} has no shared value${closest === undefined ? '' : ` (did you mean ${closest}?)`}`;
  if (!hasScope)
    throw usageErrorWithoutHelp(
      `${problem}; to create a secret that only ${options.env} has, add --master ID or --collection ID`,
    );
  out.note(`warning: ${problem}, so only ${options.env} can look it up`);
}

/** A narrow role may not see every master, so it always says where a new name goes. */
function buildNarrowRoleError(name: string, collections: readonly string[]): Error {
  const choices = formatShortList(collections, MAX_SCOPES_NAMED);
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
