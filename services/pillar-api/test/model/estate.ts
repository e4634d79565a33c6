// The reference model's records. This file, merge.ts, lookups.ts and users.ts import nothing from the product.
import { isDeepStrictEqual } from 'node:util';

/** An outline in which `!secret` holds the secret's text, and `!generate` a label. No two secrets are equal. */
export type Value = string | number | null | Value[] | { [key: string]: Value };
export type Content = { value: Value; hidden?: boolean | undefined; isWhole?: boolean | undefined };
/** A scope is `base`, `env NAME`, `collection ID`, `minion MASTER/ID` or `task LABEL`. `id` survives a move. */
export type Pillar = Content & { id: string; scope: string; name: string };
export type Rule = { field: 'master' | 'minion_id' | 'properties.grains.site'; op: 'glob'; pattern: string };

/** A step replaces records, and never changes one in place, so earlier estates stay valid. */
export type Estate = {
  /** By address, which is the scope, a space and the name. */
  pillars: Record<string, Pillar>;
  collections: Record<string, { parent?: string | undefined; rule?: Rule | undefined }>;
  /** A service that has been given collections is here too, as `_services/ID`. */
  minions: Record<string, { collections: string[] }>;
  services: Record<string, true>;
  /** Each inventory's only grain. */
  sites: Record<string, string>;
  masters: Record<string, { envs: string[] }>;
  /** `heirs` decides who owns a task. It has the last parent in place of each collection that was deleted. */
  tasks: Record<string, { minions: string[]; collections: string[]; heirs: string[]; isLive: boolean }>;
  /** The schemas of `port`, by collection. */
  schemas: Record<string, { maximum: number }>;
  /** By collection. */
  protections: Record<string, { approvers: string[] }>;
  /** `applied` has the IDs of the pillars in the last applied commit. */
  repositories: Record<string, { applied: string[] }>;
  /** The IDs of the pillars that were erased along with their history. */
  purged: Record<string, true>;
};

export const LOOKUP_PREFIX = 'colonnade_secret/';
/** The environments that a master may list. */
export const ENVS = ['prod', 'stage'];
export const MERGE_OPTIONS = 'colonnade_merge';
export const SECRETS_COLLECTION = 'm1.secrets';

export const EMPTY_ESTATE: Estate = {
  pillars: {},
  collections: {},
  minions: {},
  services: {},
  sites: {},
  masters: { m1: { envs: ENVS }, m2: { envs: [] } },
  tasks: {},
  schemas: {},
  protections: {},
  repositories: {},
  purged: {},
};

export function copyEstate(estate: Estate): Estate {
  return Object.fromEntries(Object.entries(estate).map(([table, rows]) => [table, { ...rows }])) as Estate;
}

export const getAddress = ({ scope, name }: Pick<Pillar, 'scope' | 'name'>) => `${scope} ${name}`;
export const isLookupName = (name: string) => name.startsWith(LOOKUP_PREFIX);

export const toServiceKey = (id: string) => `_services/${id}`;
export const isService = (key: string) => key.startsWith(toServiceKey(''));
/** Lists the minions that aren't services. */
export const listHosts = ({ minions }: Estate) => Object.keys(minions).filter((key) => !isService(key));

export const toEnvName = (name: string, env: string) => `${name};env=${env}`;

/** Splits the name of an environment's value into that of the shared value and the environment. */
export function parseEnvName(pillarName: string): { name: string; env: string | undefined } {
  const [name = '', env] = pillarName.split(';env=');
  return { name, env };
}

export function parseAddress(address: string): Pick<Pillar, 'scope' | 'name'> {
  const index = address.lastIndexOf(' ');
  return { scope: address.slice(0, index), name: address.slice(index + 1) };
}

export function parseScope(scope: string): { kind: string; id: string } {
  const [kind = '', id = ''] = scope.split(' ');
  return { kind, id };
}

export function putPillar(estate: Estate, pillar: Pillar): void {
  estate.pillars[getAddress(pillar)] = pillar;
}

export const listPillarsIn = (estate: Estate, scope: string) =>
  Object.values(estate.pillars).filter((pillar) => pillar.scope === scope);

/** Returns a collection's ancestors from the top, and then the collection itself. */
export function getBranch(estate: Estate, id: string | undefined): string[] {
  return id === undefined ? [] : [...getBranch(estate, estate.collections[id]?.parent), id];
}

export function listChangedKeys<T>(before: Record<string, T>, after: Record<string, T>): string[] {
  return Object.keys({ ...before, ...after }).filter((key) => !isDeepStrictEqual(before[key], after[key]));
}

export type Marker = { tag: string; text: string; path: string[] };

export function getTag(value: unknown): string | undefined {
  const [key] = typeof value === 'object' && value !== null ? Object.keys(value) : [];
  return key?.startsWith('!') ? key : undefined;
}

export const isMapping = (value: unknown) =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && getTag(value) === undefined;

export function mapMarkers(value: Value, replace: (marker: Marker) => Value, path: string[] = []): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value))
    return value.map((item, index) => mapMarkers(item, replace, [...path, `${index}`]));
  const tag = getTag(value);
  if (tag !== undefined) return replace({ tag, text: value[tag] as string, path });
  const entries = Object.entries(value).map(([key, field]) => [
    key,
    mapMarkers(field, replace, [...path, key]),
  ]);
  return Object.fromEntries(entries);
}

export function listMarkers(value: Value): Marker[] {
  const markers: Marker[] = [];
  mapMarkers(value, (marker) => markers.push(marker));
  return markers;
}

export const listSecrets = ({ value }: Content) =>
  listMarkers(value).filter(({ tag }) => tag === '!secret' || tag === '!generate');

export function getField(value: Value | undefined, path: readonly string[]): Value | undefined {
  return path.reduce((node, key) => (typeof node === 'object' ? Object(node)[key] : undefined), value);
}

/** Repeats the change from `base` to `changed` on `current`, field by field, as applying a proposal does. */
export function rebase<T>(base: T, changed: T, current: T): T {
  if (isDeepStrictEqual(base, changed)) return current;
  if (![base, changed, current].every(isMapping)) return changed;
  const entries = Object.keys({ ...Object(current), ...Object(changed) }).map((key) => [
    key,
    rebase(Object(base)[key], Object(changed)[key], Object(current)[key]),
  ]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}
