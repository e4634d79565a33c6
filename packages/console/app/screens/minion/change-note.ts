import { isGeneratedValueRotation } from '@colonnade/value/changes';
import { describeRelativeToShownValue } from '../../lib/changes.ts';
import { formatShortValue, type ValueHolder } from '../../lib/values.ts';

type Row = { shown: ValueHolder | undefined; layers: readonly ValueHolder[]; isMerged?: boolean };
type Version = ValueHolder & { name: string };

/**
 * Builds the note shown next to a recently changed value. If the minion's previous value is known, the note says "was"
 * and that value. Otherwise it names the layer that changed and describes only that layer.
 * @param layer the name of the scope that changed
 * @param isLatest true if no other layer changed at the same time or later
 */
export function describeChange(
  { shown, layers, isMerged }: Row,
  change: Version & { previous?: Version },
  layer: string,
  isLatest: boolean,
): string {
  const { op, previous } = change;
  if (op === 'move') return previous?.name === change.name ? 'moved' : 'renamed';
  if (previous === undefined && op !== 'create') return 'changed';
  const before = previous?.op === 'delete' ? undefined : previous;
  // A deleted layer may have been merged with those that remain.
  if (op === 'delete' && before) return `${layer} had ${formatShortValue(before)}`;
  if (before && isGeneratedValueRotation(before.outline, change.outline))
    return `${isMerged || !isLatest ? `in ${layer}, ` : ''}was a different generated value`;
  if (isMerged || !isLatest)
    return before ? `in ${layer}, ${describeRelativeToShownValue(change, 'was', before)}` : `new in ${layer}`;
  const previousValue = before ?? layers[1];
  return previousValue === undefined
    ? 'new'
    : describeRelativeToShownValue(shown ?? {}, 'was', previousValue);
}
