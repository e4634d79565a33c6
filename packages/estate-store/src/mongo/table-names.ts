import { RECORD_TABLES } from '../records/records.ts';

/** The names that the code uses for the estate's collections. */
export const LOGICAL_TABLE_NAMES = [
  ...RECORD_TABLES,
  'pillars',
  'versions',
  'outbox',
  'changes',
  'answers',
  'leases',
  'writers',
  'meta',
  'imports',
] as const;

/** The names of the collections in the database. */
export const COLLECTION_NAME_BY_TABLE = Object.fromEntries(
  LOGICAL_TABLE_NAMES.map((key) => [key, key === 'pillars' ? key : `colonnade_${key}`]),
) as { readonly [K in (typeof LOGICAL_TABLE_NAMES)[number]]: string };
