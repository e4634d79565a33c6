import { diffArrays } from 'diff';
import { type Holder, isWholeSecret, showFully } from '../lib/values.ts';

const CONTEXT_LINES = 8;
/** Comparing takes square time. Beyond this many changed lines, both values are shown whole. */
const MAX_EDITS = 500;

/** Two values line by line: ochre is what goes, blue is what comes. A missing side has no lines. */
export function Difference({ before, after }: { before: Holder | undefined; after: Holder | undefined }) {
  if (isWholeSecret(before ?? {}) || isWholeSecret(after ?? {}))
    return <p class="faint">The difference of a secret is not shown.</p>;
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
