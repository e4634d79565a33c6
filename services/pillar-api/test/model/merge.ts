// The reference model's merge, written from the manual.
import {
  type Estate,
  getBranch,
  getField,
  isLookupName,
  isMapping,
  isService,
  listMarkers,
  type Marker,
  MERGE_OPTIONS,
  mapMarkers,
  type Pillar,
  parseEnvName,
  type Rule,
  SECRETS_COLLECTION,
  toEnvName,
  type Value,
} from './estate.ts';

/** Precedes a resolved string that is secret. A generated value appears in it as `<LABEL>`. */
const SECRET = '\0';
/** The value of a name with a reference that can't be resolved. */
export const BROKEN = '(broken)';

export type Merge = {
  scopes: string[];
  /** The pillars of each name. The last one wins. An environment's value is under the shared name. */
  layers: Map<string, Pillar[]>;
  /** The names whose mappings are merged key by key. */
  deepNames: string[];
  /** The visible names and the lookup secrets. */
  values: Record<string, Value>;
  /** Whether the minion gets an error instead of its pillar. Each lookup fails by itself. */
  isBroken: boolean;
  /** Returns a name, and all that its pillars refer to, directly or not. */
  listNeeded(name: string): Set<string>;
};

export type MinionView = {
  /** Includes ancestors. */
  collections: string[];
  auto: Merge;
  /** Each adds one more scope to `auto`: an environment or a live task. */
  extras: Record<string, Merge>;
  /** `base`, and the environments that its master lists. */
  envs: string[];
  /** Returns `auto` with the lookup secrets' values for one environment. */
  mergeFor(env: string): Merge;
  /** The values for any environment in the scopes of `auto`. */
  envValues: Pillar[];
};

const cache = new WeakMap<Estate, Record<string, MinionView>>();

export function viewMinions(estate: Estate): Record<string, MinionView> {
  const views =
    cache.get(estate) ??
    Object.fromEntries(
      Object.keys(estate.minions).map((key) => [
        key,
        (isService(key) ? viewService : viewMinion)(estate, key),
      ]),
    );
  cache.set(estate, views);
  return views;
}

/** Leaves out the services, which have no master, lookups or generations. */
export const viewHosts = (estate: Estate) =>
  Object.fromEntries(Object.entries(viewMinions(estate)).filter(([key]) => !isService(key)));

/** Returns everything that a minion can obtain, in a form that can be compared. */
export function listDeliveries(view: MinionView | undefined): Record<string, unknown> | undefined {
  if (view === undefined) return undefined;
  const extras = Object.entries(view.extras).map(([scope, { values }]) => [scope, values]);
  const lookups = view.envs.map((env) => [`lookups from ${env}`, view.mergeFor(env).values]);
  const others = Object.fromEntries([...extras, ...lookups]);
  return { collections: view.collections.toSorted(), auto: view.auto.values, ...others };
}

export function listNewlyBroken(before: Estate, after: Estate): string[] {
  const previous = viewMinions(before);
  return Object.entries(viewMinions(after))
    .filter(([key, { auto }]) => auto.isBroken && previous[key]?.auto.isBroken === false)
    .map(([key]) => key);
}

function viewMinion(estate: Estate, key: string): MinionView {
  const [master = '', minion_id = ''] = key.split('/');
  const site = estate.sites[key];
  const facts = { master, minion_id, 'properties.grains.site': site };
  const matches = ({ field, pattern }: Rule) =>
    pattern.endsWith('*') ? facts[field]?.startsWith(pattern.slice(0, -1)) : facts[field] === pattern;
  const byName = estate.minions[key]?.collections ?? [];
  const byRule = Object.entries(estate.collections)
    .filter(([id, { rule }]) => rule !== undefined && matches(rule) && !byName.includes(id))
    .map(([id]) => id)
    .sort();
  const rank = (id: string) => Number(id !== SECRETS_COLLECTION);
  const memberships = [...byRule, ...byName].sort((a, b) => rank(a) - rank(b));
  const collections = [...new Set(memberships.flatMap((id) => getBranch(estate, id)))];
  const tasks = Object.entries(estate.tasks).filter(
    ([, task]) =>
      task.isLive && (task.minions.includes(key) || task.collections.some((id) => collections.includes(id))),
  );
  const envs = estate.masters[master]?.envs ?? [];
  const extraScopes = [...envs.map((env) => `env ${env}`), ...tasks.map(([label]) => `task ${label}`)];
  const shared = ['base', ...collections.map((id) => `collection ${id}`)];
  const mergeWith = (...extra: string[]) => merge(estate, [...shared, ...extra, `minion ${key}`], site);
  const extras = Object.fromEntries(extraScopes.map((scope) => [scope, mergeWith(scope)]));
  const auto = mergeWith();
  const envValues = Object.values(estate.pillars).filter(
    ({ scope, name }) => auto.scopes.includes(scope) && parseEnvName(name).env !== undefined,
  );
  const byEnv = new Map([['base', auto]]);
  const mergeFor = (env: string) =>
    byEnv.getOrInsertComputed(env, () => merge(estate, auto.scopes, site, env));
  return { collections, auto, extras, envs: ['base', ...envs], mergeFor, envValues };
}

/** A service gets only its collections, their ancestors and its own scope, and it makes no lookups. */
function viewService(estate: Estate, key: string): MinionView {
  const collections = [...new Set(estate.minions[key]?.collections.flatMap((id) => getBranch(estate, id)))];
  const merged = merge(estate, [...collections.map((id) => `collection ${id}`), `minion ${key}`], undefined);
  const values = Object.entries(merged.values).filter(([name]) => !isLookupName(name));
  const auto = { ...merged, values: Object.fromEntries(values) };
  return { collections, auto, extras: {}, envs: ['base'], mergeFor: () => auto, envValues: [] };
}

const includes = (value: Value, test: (text: string) => boolean): boolean =>
  typeof value === 'object' && value !== null
    ? Object.values(value).some((field) => includes(field, test))
    : test(String(value));
const isBroken = (value: Value) => includes(value, (text) => text.includes(BROKEN));
const isSecret = (value: Value) => includes(value, (text) => text.includes(SECRET));

/** @param env in each scope, this environment's value takes the place of the shared one */
function merge(estate: Estate, scopes: string[], site: string | undefined, env = 'base'): Merge {
  const isChosen = ({ scope, name }: Pillar) =>
    parseEnvName(name).env === env ||
    (parseEnvName(name).env === undefined && !(`${scope} ${toEnvName(name, env)}` in estate.pillars));
  const pillars = Object.values(estate.pillars)
    .filter((pillar) => scopes.includes(pillar.scope) && isChosen(pillar))
    .sort((a, b) => scopes.indexOf(a.scope) - scopes.indexOf(b.scope));
  const layers = Map.groupBy(pillars, ({ name }) => parseEnvName(name).name);
  const options = Object.assign({}, ...(layers.get(MERGE_OPTIONS) ?? []).map(({ value }) => value));
  const deepNames = Object.keys(options).filter((name) => options[name] === 'deep');
  layers.delete(MERGE_OPTIONS);
  const listContributors = (name: string) => layers.get(name)?.slice(deepNames.includes(name) ? 0 : -1) ?? [];
  // No pillar of the model has nested mappings.
  const getOutline = (name: string) =>
    listContributors(name).reduce<Value | undefined>(
      (below, { value }) =>
        isMapping(below) && isMapping(value) ? { ...Object(below), ...Object(value) } : value,
      undefined,
    );

  function follow(reference: string, maybeSecret: boolean, trail: string[]): Value {
    if (reference === 'colonnade:grains:site') return site ?? BROKEN;
    const [name = '', ...path] = reference.split(':');
    const target = getField(getOutline(name), path);
    if (target === undefined || trail.includes(reference)) return BROKEN;
    const value = resolve(target, [...trail, reference]);
    return isSecret(value) && !maybeSecret ? BROKEN : value;
  }

  const resolve = (value: Value, trail: string[]) =>
    mapMarkers(value, ({ tag, text }) => {
      if (tag === '!secret') return SECRET + text;
      if (tag === '!generate') return `${SECRET}<${text}>`;
      if (tag.endsWith('ref')) return follow(text, tag === '!secret-ref', trail);
      const filled = text.replace(/\$\{(.+?)\}/gu, (_, reference) => {
        const part = follow(reference, tag === '!secret-text', trail);
        return typeof part === 'object' ? BROKEN : String(part);
      });
      return isSecret(filled) ? SECRET + filled.replaceAll(SECRET, '') : filled;
    });

  const values: Record<string, Value> = {};
  for (const name of layers.keys()) {
    if (listContributors(name).some(({ hidden }) => hidden) && !isLookupName(name)) continue;
    const resolved = resolve(getOutline(name) ?? null, []);
    values[name] = isBroken(resolved) ? BROKEN : resolved;
  }
  const failures = Object.entries(values).filter(([name, value]) => value === BROKEN && !isLookupName(name));
  function listNeeded(name: string): Set<string> {
    const names = new Set([name]);
    for (const needed of names)
      for (const { value } of listContributors(needed))
        for (const target of listMarkers(value).flatMap(listReferencedNames)) names.add(target);
    return names;
  }
  return { scopes, layers, deepNames, values, isBroken: failures.length > 0, listNeeded };
}

export function listReferencedNames({ tag, text }: Marker): string[] {
  const inText = tag.endsWith('text')
    ? Array.from(text.matchAll(/\$\{(.+?)\}/gu), ([, path]) => String(path))
    : [];
  return (tag.endsWith('ref') ? [text] : inText).map((path) => path.replace(/:.*/u, ''));
}

/** Replaces each secret string in a resolved value. */
export function mapSecrets(value: Value, replace: (text: string) => string): Value {
  return JSON.parse(JSON.stringify(value), (_, field) =>
    typeof field === 'string' && field.startsWith(SECRET) ? replace(field.slice(1)) : field,
  );
}

/** Lists the texts and labels of the secrets that a resolved value contains. */
export function listContainedSecrets(value: Value): string[] {
  const secrets: string[] = [];
  mapSecrets(value, (text) => {
    secrets.push(...text.split(/[<>@]/u).filter((part) => part !== ''));
    return text;
  });
  return secrets;
}
