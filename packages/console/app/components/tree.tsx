import { formatFieldPath, type PathStep } from '@colonnade/value/outline';
import { useMemo, useState } from 'preact/hooks';
import { groupLeaves, type Leaf } from '../lib/fields.ts';
import { formatCount, formatNumber } from '../lib/format.ts';
import { Button } from './controls.tsx';
import { Icon } from './icon.tsx';
import { type LeafFieldSharedProps, OriginScopesLabel, PillarLeafField } from './leaf-field.tsx';

/** A branch with at most this many fields starts out expanded. */
const MAX_EXPANDED_FIELDS = 12;
const INITIAL_MEMBER_LIMIT = 20;

type TreeProps = LeafFieldSharedProps & { leaves: readonly Leaf[]; depth?: number };

/** Shows a value as a collapsible tree, with the origin of each field. Collapsed branches are not rendered. */
export function ValueTree({ leaves, depth = 0, ...context }: TreeProps) {
  const [limit, setLimit] = useState(INITIAL_MEMBER_LIMIT);
  const branches = useMemo(() => groupLeaves(leaves, depth), [leaves]);
  const isExpanded = leaves.length <= MAX_EXPANDED_FIELDS || branches.length === 1;
  return (
    <ul class="fields" aria-label={depth === 0 ? 'Fields' : undefined}>
      {branches.slice(0, limit).map(([step, branchLeaves]) => {
        const [first] = branchLeaves;
        return first && first.steps.length <= depth + 1 ? (
          <PillarLeafField
            key={step}
            name={first.steps.length === 0 ? '' : formatFieldPath([step])}
            field={first.field}
            {...context}
          />
        ) : (
          <Branch
            key={step}
            step={step}
            leaves={branchLeaves}
            depth={depth + 1}
            isExpanded={isExpanded}
            {...context}
          />
        );
      })}
      {branches.length > limit && (
        <li>
          <Button class="link" onClick={() => setLimit(10 * limit)}>
            Show more of the {formatNumber(branches.length)}
          </Button>
        </li>
      )}
    </ul>
  );
}

function Branch({ step, isExpanded, ...tree }: TreeProps & { step: PathStep; isExpanded: boolean }) {
  const fields = tree.leaves.map(({ field }) => field);
  const [isOpen, setOpen] = useState(isExpanded || fields.some(({ fault }) => fault !== undefined));
  return (
    <li class="branching">
      <button type="button" class="fold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <Icon name="next" />
        <span class="mono">{formatFieldPath([step])}</span>
        {!isOpen && <small>{formatCount(fields.length, 'field')}</small>}
        {!isOpen && fields.some(({ is_secret }) => is_secret) && <Icon name="lock" />}
        {!isOpen && <OriginScopesLabel from={[...new Set(fields.flatMap(({ from }) => from))]} />}
      </button>
      {isOpen && <ValueTree {...tree} />}
    </li>
  );
}
