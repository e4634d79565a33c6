import { hash } from 'node:crypto';
import { ENC_MARKER, MERGE_OPTIONS_PILLAR, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { listReferencedNames } from '../generated-values.ts';
import {
  listLookupSecrets,
  listMentionedLookupNames,
  memoize,
  pickRecords,
  type Scope,
  withReferencedNames,
} from './scope-index.ts';

/** The key of a minion's policies that holds the digest. No pillar can have this name. */
export const LOOKUP_DIGEST_KEY = 'colonnade';

/**
 * Returns a digest that changes along with any secret that these scopes can look up, so that a rotation refreshes
 * their minions. It is undefined if they have none.
 */
export function digestLookupSecrets(scopes: readonly Scope[]): string | undefined {
  const summaries = scopes.filter((scope) => listLookupSecrets(scope).length > 0).map(summarizeScope);
  if (summaries.length === 0) return undefined;
  const references = summaries.flatMap((summary) => summary.references);
  // A visible pillar can be merged into a secret of the same name.
  const mentioned = scopes.flatMap(listMentionedLookupNames);
  const names = withReferencedNames(scopes, [MERGE_OPTIONS_PILLAR, ...references, ...mentioned]);
  return digestValue([
    summaries.map(({ digest }) => digest),
    scopes.flatMap((scope) => pickRecords(scope, names).map(digestRecord).sort()),
  ]);
}

const summarizeScope = memoize((scope: Scope) => {
  const secrets = listLookupSecrets(scope);
  return {
    digest: digestValue(secrets.map(digestRecord).sort()),
    references: secrets.flatMap((record) => [...listReferencedNames(record)]),
  };
});

/** A secret field gets a new ID with each value. A rewrap changes neither these IDs nor a whole secret's ciphertext. */
const digestRecord = memoize(({ name, value, isSecret }: PillarRecord) => {
  if (!isSecret) return digestValue([name, value]);
  const outline = readOutline(value);
  const envelope = (value as ValueObject | null)?.[ENC_MARKER] as ValueObject | undefined;
  return digestValue([name, outline ? outline.value : (envelope?.ct_b64 ?? null)]);
});

function digestValue(value: Value): string {
  return hash('sha256', stringifyOrdered(value)).slice(0, 32);
}
