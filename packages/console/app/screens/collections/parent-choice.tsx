import { showName } from '@colonnade/value/json';
import { useMemo } from 'preact/hooks';
import { mayOnCollection } from '../../api/rights.ts';
import { Choice } from '../../parts/labelled.tsx';
import type { Tree } from './tree.ts';

/** Returns the collections that the user may choose as a parent. */
export function findParents(tree: Tree): string[] {
  return [...tree.keys()].filter((id) => mayOnCollection('collection:write', id));
}

/** Null means the top of the tree. */
type Parent = string | null;
type Props = { parents: readonly Parent[]; value: Parent; onChange: (parent: Parent) => void };

export function ParentChoice({ parents, value, onChange }: Props) {
  const options = useMemo(
    () => parents.map((id) => [id ?? '', id === null ? 'base (the top)' : showName(id)] as const),
    [parents],
  );
  return (
    <Choice
      label="Below"
      value={value ?? ''}
      onChange={(id) => onChange(id || null)}
      options={options}
      hint="Its minions also get the pillars of the collections above it."
    />
  );
}
