import { RECORD_TABLES } from '../records/records.ts';

/** The names that the code uses for the estate's collections. */
export const TABLE_KEYS = [
  ...RECORD_TABLES,
  ...([
    'pillars',
    'versions',
    'outbox',
    'changes',
    'answers',
    'leases',
    'writers',
    'meta',
    'imports',
  ] as const),
];

/** The names of the collections in the database. */
export const TABLE_NAMES = Object.fromEntries(
  TABLE_KEYS.map((key) => [key, key === 'pillars' ? key : `colonnade_${key}`]),
) as { readonly [K in (typeof TABLE_KEYS)[number]]: string };
