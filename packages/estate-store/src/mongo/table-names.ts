import { RECORD_TABLES } from '../records/records.ts';

/** The estate's collections, as the code calls them. */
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

/** Their names in the database. */
export const TABLE_NAMES = Object.fromEntries(
  TABLE_KEYS.map((key) => [key, key === 'pillars' ? key : `colonnade_${key}`]),
) as { readonly [K in (typeof TABLE_KEYS)[number]]: string };
