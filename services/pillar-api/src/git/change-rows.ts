import {
  type ChangeRow,
  LIMITS,
  type PlannedMove,
  type ProposalChangeRow,
  SECRET_MASK,
} from '@colonnade/contracts';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import { formatFieldPath, formatReference, isMarker, listMarkers } from '@colonnade/value/outline';
import { pointerToSteps } from '../effects/diff-rows.ts';
import { diffValues } from '../history/diff.ts';

// Formats record changes for plans and proposals.

/** A record in its file form. `before` is undefined for a new record, and `after` for a deleted one. */
export type ComparedRecord = Pick<ChangeRow, 'kind' | 'scope'> & {
  /** The name of the pillar. For a schema, the name of the pillar that it checks. */
  name?: string | undefined;
  before: Value | undefined;
  after: Value | undefined;
  /** Whether a pillar is hidden, before and after. */
  hidden?: readonly [boolean, boolean] | undefined;
};

const SECRET_TAGS = new Set(['!secret', '!sealed', '!generate', '!secret-ref', '!secret-text']);

/** Returns the rows that fit in a response, with deletions and secrets first. */
export function limitChangeRows(rows: readonly ProposalChangeRow[]): {
  changes: ProposalChangeRow[];
  changes_more: number;
} {
  const rank = ({ op, secret }: ChangeRow) => (op === 'delete' ? 0 : secret ? 1 : 2);
  const topRows = rows.toSorted((a, b) => rank(a) - rank(b)).slice(0, LIMITS.diffChanges);
  return { changes: dropOversizedValues(topRows), changes_more: rows.length - topRows.length };
}

export function getChangeOp({
  before,
  after,
}: {
  before?: Value | undefined;
  after?: Value | undefined;
}): ChangeRow['op'] {
  return before === undefined ? 'create' : after === undefined ? 'delete' : 'update';
}

export function buildChangeRows({ kind, scope, name, before, after, hidden }: ComparedRecord): ChangeRow[] {
  const buildRow = (path: string, sides: Pick<ChangeRow, 'before' | 'after'>): ChangeRow => {
    const hadSecret = containsSecret(sides.before);
    const hasSecret = containsSecret(sides.after);
    // Mask the old value, since it may be the one that is becoming secret.
    const maskedBefore = hasSecret && !hadSecret && sides.before !== undefined ? SECRET_MASK : sides.before;
    return {
      op: getChangeOp(sides),
      kind,
      scope,
      path,
      before: maskedBefore,
      after: sides.after,
      secret: hadSecret || hasSecret,
    };
  };
  const formatPath = (pointer: string) => {
    const steps = pointerToSteps(pointer, before);
    if (name === undefined) return formatFieldPath(steps);
    return (kind === 'schema' ? 'schemas:' : '') + formatReference(name, steps);
  };
  if (kind === 'minion') return [buildRow('collections', { before, after })];
  if (before === undefined || after === undefined) return [buildRow(formatPath(''), { before, after })];
  const { changes, more } = diffValues(before, after, isMarker);
  const rows = more
    ? [buildRow(formatPath(''), { before, after })]
    : changes.map((change) => buildRow(formatPath(change.path), change));
  if (hidden === undefined || hidden[0] === hidden[1]) return rows;
  return [
    {
      ...buildRow(`${formatPath('')} (hidden)`, { before: hidden[0], after: hidden[1] }),
      secret: containsSecret(after),
    },
    ...rows,
  ];
}

/** Returns the row that says where a pillar comes from. Its path tells it from the rows of a value that changes too. */
export function buildMoveRow(
  { kind, scope, name = '', before }: ComparedRecord,
  from: { scope: string; name: string },
): ProposalChangeRow {
  const path = `${formatReference(name)} (moved from ${from.scope} ${formatReference(from.name)})`;
  return { op: 'update', kind, scope, path, secret: containsSecret(before), moved_from: from };
}

/** A plan lists the sources of moves apart from its rows. */
export function separateMoves(rows: readonly ProposalChangeRow[]): {
  changes: ChangeRow[];
  moves: PlannedMove[] | undefined;
} {
  const moves = rows.flatMap(({ scope, path, moved_from }) =>
    moved_from ? { scope, path, moved_from } : [],
  );
  return {
    changes: rows.map(({ moved_from: _, ...row }) => row),
    moves: moves.length > 0 ? moves : undefined,
  };
}

function containsSecret(form: Value = null): boolean {
  return listMarkers(form).some(({ tag }) => SECRET_TAGS.has(tag));
}

/** Rows beyond the size limit lose only their values, so that a few large values cannot crowd out other changes. */
function dropOversizedValues(rows: readonly ChangeRow[]): ChangeRow[] {
  let remainingBytes: number = LIMITS.diffBytes;
  return rows.map(({ before, after, ...row }) => {
    const bytes = toCanonicalBytes([before ?? null, after ?? null]).length;
    if (bytes > remainingBytes) return row;
    remainingBytes -= bytes;
    return { ...row, before, after };
  });
}
