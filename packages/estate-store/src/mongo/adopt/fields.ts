import { hash } from 'node:crypto';
import { BSON, ObjectId } from 'mongodb';

/**
 * The name of each pillar field in the collection being adopted. Salt.Box defines `tgt_type`, `tgt_id`, `name`,
 * `pillarenv`, `value`, `is_secret` and `created_by`. The three other origin fields are guesses, and may be absent.
 */
export type SourceFieldNames = {
  pid: string;
  tgt_type: string;
  tgt_id: string;
  name: string;
  pillarenv: string;
  value: string;
  is_secret: string;
  created_by: string;
  updated_by: string;
  created_at: string;
  updated_at: string;
};

export const SALT_BOX_FIELDS: SourceFieldNames = {
  pid: '_id',
  tgt_type: 'tgt_type',
  tgt_id: 'tgt_id',
  name: 'name',
  pillarenv: 'pillarenv',
  value: 'value',
  is_secret: 'is_secret',
  created_by: 'created_by',
  updated_by: 'updated_by',
  created_at: 'created_at',
  updated_at: 'updated_at',
};

/** A document of the collection to be adopted, read with `promoteValues: false`. */
export type ForeignDocument = { _id: unknown } & Record<string, unknown>;

/** Extracts the pillar fields from a foreign document, under our names. */
export function extractPillarFields(
  document: ForeignDocument,
  fields: SourceFieldNames,
): Record<keyof SourceFieldNames, unknown> {
  const entries = Object.entries(fields).map(([ourName, theirName]) => [ourName, document[theirName]]);
  return Object.fromEntries(entries) as Record<keyof SourceFieldNames, unknown>;
}

/** Formats an ID so that a person can look the document up. IDs of unusual types are written as extended JSON. */
export function formatDocumentId(id: unknown): string {
  if (typeof id === 'string') return id;
  return id instanceof ObjectId ? id.toHexString() : BSON.EJSON.stringify(id, { relaxed: false });
}

/** A hash that is short enough to keep in memory for every document of a large collection. */
export function shortHash(text: string): string {
  return hash('sha256', text, 'base64').slice(0, 22);
}
