import type { Difference as Change } from '@colonnade/value/diff';
import { showPath } from '@colonnade/value/outline';
import { diffArrays } from 'diff';
import { useState } from 'preact/hooks';
import { changesOf, isReordering, showSide } from '../lib/changes.ts';
import { type Holder, holderOf, isWholeSecret, showFully } from '../lib/values.ts';
import { Button } from './controls.tsx';

const CONTEXT_LINES = 3;
/** Diffing takes quadratic time, so both values are shown in full if more lines than this have changed. */
const MAX_EDITS = 500;
const CHANGES_SHOWN = 20;
/** Values longer than this are shown on their own lines. */
const INLINE_CHARS = 60;

type Sides = { before: Holder | undefined; after: Holder | undefined };

/** Shows a diff, with removals in ochre and additions in blue. Mappings and lists are compared by path. */
export function Difference({ before, after }: Sides) {
  const [limit, setLimit] = useState(CHANGES_SHOWN);
  if (isWholeSecret(before ?? {}) || isWholeSecret(after ?? {}))
    return <p class="faint">Changes to a secret are not shown.</p>;
  const changes = before && after && changesOf(before, after, limit + 1);
  if (changes === undefined) return <Lines before={before} after={after} />;
  const hides = Boolean(after?.hidden);
  const changesHiding = Boolean(before?.hidden) !== hides;
  if (changes.length === 0 && !changesHiding) return <p class="faint">The value stays the same.</p>;
  return (
    <ul class="changes" aria-label="Changes">
      {changesHiding && <li>{hides ? 'It becomes hidden.' : 'It is no longer hidden.'}</li>}
      {changes.slice(0, limit).map((change) => (
        <ChangeLine {...change} />
      ))}
      {changes.length > limit && (
        <li>
          <Button class="link" onClick={() => setLimit(10 * limit)}>
            Show more changes
          </Button>
        </li>
      )}
    </ul>
  );
}

function ChangeLine(change: Change) {
  const { steps, before, after } = change;
  const path = <b class="mono">{showPath(steps)}</b>;
  if (isReordering(change)) return <li>{path}: its fields are reordered</li>;
  const [old, fresh] = [showSide(before), showSide(after)];
  if (Math.max(old.length, fresh.length) > INLINE_CHARS) {
    const [oldHolder, freshHolder] = [before, after].map((side) =>
      side === undefined ? side : holderOf(side),
    );
    return (
      <li>
        {path}
        <Lines before={oldHolder} after={freshHolder} />
      </li>
    );
  }
  return (
    <li>
      {path}: {before === undefined ? <i>{old}</i> : <del class="mono">{old}</del>} →{' '}
      {after === undefined ? <i>{fresh}</i> : <ins class="mono">{fresh}</ins>}
    </li>
  );
}

/** A missing side is treated as having no lines. */
function Lines({ before, after }: Sides) {
  const [old, fresh] = [linesOf(before), linesOf(after)];
  const parts = diffArrays(old, fresh, { maxEditLength: MAX_EDITS }) ?? [
    { value: old, removed: true, added: false },
    { value: fresh, removed: false, added: true },
  ];
  return (
    <div class="diff">
      {parts.flatMap(({ value: lines, added, removed }) => {
        const Line = added ? 'ins' : removed ? 'del' : 'span';
        return (Line === 'span' ? fold(lines) : lines).map((line) => <Line>{line}</Line>);
      })}
    </div>
  );
}

function linesOf(holder: Holder | undefined): string[] {
  if (holder === undefined || holder.op === 'delete') return [];
  return [...(holder.hidden ? ['(hidden)'] : []), ...showFully(holder).split('\n')];
}

function fold(lines: string[]): string[] {
  const hidden = lines.length - 2 * CONTEXT_LINES;
  return hidden < 3 ? lines : lines.toSpliced(CONTEXT_LINES, hidden, `… ${hidden} unchanged lines`);
}
