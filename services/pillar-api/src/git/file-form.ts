import { type EstateFileRecord, type FileScope, readOutline } from '@colonnade/contracts';
import type { CollectionRecord, PillarRecord } from '@colonnade/estate-store';
import { parseValue, toOrderedObject, type Value } from '@colonnade/value';
import { createMarker, mapMarkers, stripGeneratedState, valueToOutline } from '@colonnade/value/outline';
import { parseRule } from '../minions/membership/rule.ts';

// The form that a record takes in files. Rotations and rewraps do not change it.

export type PillarFileForm = { form: Value; hidden: boolean };
export type FileRecordByKind<K extends EstateFileRecord['kind']> = Extract<EstateFileRecord, { kind: K }>;

const STORED_SECRET = createMarker('!secret', null);

/**
 * Converts a pillar to its file form. Secrets in lists keep their IDs, because a position alone doesn't identify them.
 */
export function toPillarFileForm({
  value,
  isSecret,
}: Pick<PillarRecord, 'value' | 'isSecret'>): PillarFileForm {
  const outline = readOutline(value);
  if (outline === undefined) return { form: isSecret ? STORED_SECRET : valueToOutline(value), hidden: false };
  const form = mapMarkers(stripGeneratedState(outline.value), ({ tag, marker, path }) =>
    tag === '!sealed' && !isPathInsideList(path) ? STORED_SECRET : marker,
  );
  return { form, hidden: outline.hidden };
}

export function isPathInsideList(path: readonly (string | number)[]): boolean {
  return path.some((step) => typeof step === 'number');
}

export function toComparableCollectionValue({ name, parentId, rule }: CollectionRecord): Value {
  const fields = { name, parent: parentId, rule: rule === undefined ? undefined : parseValue(rule) };
  return toOrderedObject(
    Object.entries(fields).filter((field): field is [string, Value] => field[1] !== undefined),
  );
}

export function toCollectionFile({
  id,
  name,
  parentId,
  rule,
}: CollectionRecord): FileRecordByKind<'collection'> {
  return {
    kind: 'collection',
    id,
    name,
    parent: parentId,
    rule: rule === undefined ? undefined : parseRule(rule),
  };
}

/** Returns the fields that identify a pillar's target in an import record. */
export function toImportTarget(scope: FileScope) {
  if (scope.kind === 'env') return { tgt_type: 'root', env: scope.id } as const;
  if (scope.kind === 'collection') return { tgt_type: 'collection', collection_id: scope.id } as const;
  return { tgt_type: 'minion', master: scope.master, minion_id: scope.id } as const;
}
