import {
  buildValueChangeDisplay,
  type DiffLine,
  escapeName,
  type ValueChangeDisplay,
} from '@colonnade/value/changes';
import type { ValueDifference } from '@colonnade/value/diff';
import { describeFieldPath } from '@colonnade/value/outline';
import { useState } from 'preact/hooks';
import { findNestedChanges, toComparableOutline } from '../lib/changes.ts';
import { isWholeSecret, type ValueHolder } from '../lib/values.ts';
import { Button } from './controls.tsx';

const INITIAL_CHANGE_LIMIT = 20;
const TAGS = { removed: 'del', added: 'ins', context: 'span', note: 'i' } as const;

type Sides = { before: ValueHolder | undefined; after: ValueHolder | undefined };

/** Shows a diff, with removals in ochre and additions in blue. Mappings and lists are compared by path. */
export function ValueDiff({ before, after }: Sides) {
  const [limit, setLimit] = useState(INITIAL_CHANGE_LIMIT);
  if (isWholeSecret(before ?? {}) || isWholeSecret(after ?? {}))
    return <p class="faint">Changes to a secret are not shown.</p>;
  const changes = before && after && findNestedChanges(before, after, limit + 1);
  const isHidden = Boolean(after?.hidden);
  const hasHiddenChanged =
    after !== undefined && after.op !== 'delete' && Boolean(before?.hidden) !== isHidden;
  const hiddenNote = isHidden ? 'It becomes hidden.' : 'It is no longer hidden.';
  if (changes === undefined) {
    const view = buildValueChangeDisplay({
      before: before && toComparableOutline(before),
      after: after && toComparableOutline(after),
    });
    const notes = [
      hasHiddenChanged && hiddenNote,
      (before?.purged || after?.purged) && 'One of the values was purged.',
      view.note,
    ];
    return <Lines lines={view.lines} notes={notes} />;
  }
  if (changes.length === 0 && !hasHiddenChanged) return <p class="faint">The value stays the same.</p>;
  return (
    <ul class="changes" aria-label="Changes">
      {hasHiddenChanged && <li>{hiddenNote}</li>}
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

function ChangeLine(change: ValueDifference) {
  const { inline, lines, note } = buildValueChangeDisplay(change);
  return (
    <li>
      <b class="mono">{escapeName(describeFieldPath(change.steps))}</b>
      {(inline || note) && ': '}
      {inline && <Inline {...inline} />}
      {note && (inline ? ` (${note})` : note)}
      {!inline && lines.length > 0 && <Lines lines={lines} />}
    </li>
  );
}

function Inline({ before, after }: NonNullable<ValueChangeDisplay['inline']>) {
  return (
    <>
      {before === undefined ? <i>not set</i> : <del class="mono">{before}</del>} →{' '}
      {after === undefined ? <i>not set</i> : <ins class="mono">{after}</ins>}
    </>
  );
}

function Lines({
  lines,
  notes = [],
}: {
  lines: readonly DiffLine[];
  notes?: readonly (string | false | undefined)[];
}) {
  return (
    <div class="diff">
      {notes.map((note) => note && <i>{note}</i>)}
      {lines.map(({ role, text, differs: [start, end] = [0, 0] }) => {
        const Tag = TAGS[role];
        // Marking a whole line would add nothing to its color.
        if (start === end || end - start === text.length) return <Tag>{text}</Tag>;
        return (
          <Tag>
            {text.slice(0, start)}
            <mark>{text.slice(start, end)}</mark>
            {text.slice(end)}
          </Tag>
        );
      })}
    </div>
  );
}
