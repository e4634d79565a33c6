import { formatName } from '@colonnade/value/json';
import { useMemo } from 'preact/hooks';
import { hasCollectionPermission } from '../../api/permissions.ts';
import { SelectField } from '../../components/form-fields.tsx';
import type { CollectionsById } from './tree.ts';

/** Returns the collections that the user may choose as a parent. */
export function listAllowedParents(tree: CollectionsById): string[] {
  return [...tree.keys()].filter((id) => hasCollectionPermission('collection:write', id));
}

/** Null means the top of the tree. */
type Parent = string | null;
type Props = { parents: readonly Parent[]; value: Parent; onChange: (parent: Parent) => void };

export function ParentChoice({ parents, value, onChange }: Props) {
  const options = useMemo(
    () => parents.map((id) => [id ?? '', id === null ? 'base (the top)' : formatName(id)] as const),
    [parents],
  );
  return (
    <SelectField
      label="Below"
      value={value ?? ''}
      onChange={(id) => onChange(id || null)}
      options={options}
      hint="Its minions also get the pillars of the collections above it."
    />
  );
}
