// The names of the secrets that a pillar tree looks up with `salt['colonnade.secret'](NAME)`. Estates and audit logs
// store them, so they must never change. See docs/reference/lookups.md.

/** The secret NAME is the hidden pillar whose name is this prefix followed by NAME. */
export const LOOKUP_PILLAR_PREFIX = 'colonnade_secret/';

/** `move_secrets` stores a master's secrets in the collection whose ID is the master's followed by this. */
export const LOOKUP_COLLECTION_SUFFIX = '.secrets';

/** Returns the name by which a tree would look a pillar up, provided that the pillar is hidden. */
export function getLookupName(pillarName: string): string | undefined {
  if (!pillarName.startsWith(LOOKUP_PILLAR_PREFIX)) return undefined;
  return pillarName.slice(LOOKUP_PILLAR_PREFIX.length) || undefined;
}

/** Starts the path of an effect on a lookup secret, which has no path in any minion's pillar. */
export const LOOKUP_EFFECT_PREFIX = 'lookup of ';

/** The key of a minion's policies that holds the digest of its lookup secrets. No pillar can have this name. */
export const LOOKUP_DIGEST_KEY = 'colonnade';
