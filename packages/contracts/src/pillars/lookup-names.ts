// The names of the secrets that a pillar tree looks up with `salt['colonnade.secret'](NAME)`. Estates and audit logs
// store them, so they must never change. See docs/salt/lookups.md.

/** The secret NAME is the hidden pillar whose name is this prefix followed by NAME. */
export const LOOKUP_PILLAR_PREFIX = 'colonnade_secret/';

/** `move_secrets` stores a master's secrets in the collection whose ID is the master's followed by this. */
export const LOOKUP_COLLECTION_SUFFIX = '.secrets';

/** Separates a secret's name from the environment in the name of a pillar that holds that environment's value. */
export const LOOKUP_ENV_SEPARATOR = ';env=';

/** A secret's name in the tree, and a Salt environment: that of a stored value, or of the file that looks it up. */
export type Lookup = { name: string; env?: string | undefined };

/** Returns the name by which a tree would look a pillar up, provided that the pillar is hidden. */
export function getLookupName(pillarName: string): string | undefined {
  return parseLookupPillarName(pillarName)?.name;
}

/** The shared value has no `env`. */
export function parseLookupPillarName(pillarName: string): Lookup | undefined {
  if (!pillarName.startsWith(LOOKUP_PILLAR_PREFIX)) return undefined;
  const text = pillarName.slice(LOOKUP_PILLAR_PREFIX.length);
  const index = text.indexOf(LOOKUP_ENV_SEPARATOR);
  if (index > 0) return { name: text.slice(0, index), env: text.slice(index + LOOKUP_ENV_SEPARATOR.length) };
  return text === '' ? undefined : { name: text };
}

/** Names the pillar that holds an environment's own value. For `base`, that is the shared value. */
export function toLookupPillarName({ name, env = 'base' }: Lookup): string {
  return LOOKUP_PILLAR_PREFIX + name + (env === 'base' ? '' : LOOKUP_ENV_SEPARATOR + env);
}

/** Starts the path of an effect on a lookup secret, which has no path in any minion's pillar. */
export const LOOKUP_EFFECT_PREFIX = 'lookup of ';

/** The key of a minion's policies that holds the digest of its lookup secrets. No pillar can have this name. */
export const LOOKUP_DIGEST_KEY = 'colonnade';
