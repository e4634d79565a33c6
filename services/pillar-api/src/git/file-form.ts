import { type FileRecord, type FileScope, readOutline } from '@colonnade/contracts';
import type { CollectionRecord, PillarRecord } from '@colonnade/estate-store';
import { objectOf, parseValue, type Value } from '@colonnade/value';
import { mapMarkers, markerOf, outlineOf, withoutState } from '@colonnade/value/outline';
import { readRule } from '../minions/membership/rule.ts';

// The form that a record takes in files. Rotations and rewraps do not change it.

export type PillarForm = { form: Value; hidden: boolean };
export type FileOf<K extends FileRecord['kind']> = Extract<FileRecord, { kind: K }>;

const STORED_SECRET = markerOf('!secret', null);

/**
 * Converts a pillar to its file form. Secrets in lists keep their IDs, because a position alone doesn't identify them.
 */
export function pillarForm({ value, isSecret }: Pick<PillarRecord, 'value' | 'isSecret'>): PillarForm {
  const outline = readOutline(value);
  if (outline === undefined) return { form: isSecret ? STORED_SECRET : outlineOf(value), hidden: false };
  const form = mapMarkers(withoutState(outline.value), ({ tag, marker, path }) =>
    tag === '!sealed' && !isInList(path) ? STORED_SECRET : marker,
  );
  return { form, hidden: outline.hidden };
}

export function isInList(path: readonly (string | number)[]): boolean {
  return path.some((step) => typeof step === 'number');
}

export function collectionForm({ name, parentId, rule }: CollectionRecord): Value {
  const fields = { name, parent: parentId, rule: rule === undefined ? undefined : parseValue(rule) };
  return objectOf(Object.entries(fields).filter((field): field is [string, Value] => field[1] !== undefined));
}

export function collectionFile({ id, name, parentId, rule }: CollectionRecord): FileOf<'collection'> {
  return {
    kind: 'collection',
    id,
    name,
    parent: parentId,
    rule: rule === undefined ? undefined : readRule(rule),
  };
}

/** Returns the fields that identify a pillar's target in an import record. */
export function targetOfScope(scope: FileScope) {
  if (scope.kind === 'env') return { tgt_type: 'root', env: scope.id } as const;
  if (scope.kind === 'collection') return { tgt_type: 'collection', collection_id: scope.id } as const;
  return { tgt_type: 'minion', master: scope.master, minion_id: scope.id } as const;
}
