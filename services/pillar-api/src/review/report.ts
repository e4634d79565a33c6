import { createHash } from 'node:crypto';
import { type Effects, LIMITS, nameScope, type Plan, SECRET_MASK } from '@colonnade/contracts';
import { canonicalBytes, objectOf, orderedText, type Value } from '@colonnade/value';
import { isMarker, markersIn, writePath, writeReference } from '@colonnade/value/outline';
import { fingerprintOf } from '../bulk/plan.ts';
import { stepsOf } from '../effects/rows.ts';
import { diffValues } from '../history/diff.ts';
import type { Comparison, Difference } from './comparison.ts';

type Row = Plan['changes'][number];

const PROBLEMS = 100;
const SECRET_TAGS = new Set(['!secret', '!sealed', '!generate', '!secret-ref', '!secret-text']);

export function reportPlan(
  { estate, differences, problems, notes }: Comparison,
  effects: Effects | undefined,
): Plan {
  const count = (op: Row['op']) => differences.filter((one) => opOf(one) === op).length;
  const rank = ({ op, secret }: Row) => (op === 'delete' ? 0 : secret ? 1 : 2);
  const rows = differences.flatMap(rowsOf).sort((a, b) => rank(a) - rank(b));
  return {
    clock: estate.clock.tick,
    digest: digestOf(differences, effects),
    counts: { created: count('create'), updated: count('update'), deleted: count('delete') },
    changes: withinBytes(rows.slice(0, LIMITS.diffChanges)),
    changes_more: Math.max(0, rows.length - LIMITS.diffChanges),
    problems: problems.slice(0, PROBLEMS),
    problems_more: Math.max(0, problems.length - PROBLEMS),
    notes: notes.slice(0, PROBLEMS),
    effects,
  };
}

function opOf({ before, after }: { before?: Value | undefined; after?: Value | undefined }): Row['op'] {
  return before === undefined ? 'create' : after === undefined ? 'delete' : 'update';
}

function rowsOf({ scope, pillar, planned, before, after, hidden }: Difference): Row[] {
  const kind = planned.kind as Row['kind'];
  const row = (path: string, sides: Pick<Row, 'before' | 'after'>): Row => {
    const [had, has] = [holdsSecret(sides.before), holdsSecret(sides.after)];
    // The old value may be the one that becomes secret.
    const shown = has && !had && sides.before !== undefined ? SECRET_MASK : sides.before;
    return {
      op: opOf(sides),
      kind,
      scope: nameScope(scope),
      path,
      before: shown,
      after: sides.after,
      secret: had || has,
    };
  };
  const pathOf = (pointer: string) => {
    const steps = stepsOf(pointer, before);
    return pillar === undefined ? writePath(steps) : writeReference(pillar.name, steps);
  };
  if (kind === 'minion') return [row('collections', { before, after })];
  if (before === undefined || after === undefined) return [row(pathOf(''), { before, after })];
  const { changes, more } = diffValues(before, after, isMarker);
  const rows = more ? [row(pathOf(''), { before, after })] : changes.map((one) => row(pathOf(one.path), one));
  if (hidden === undefined || hidden[0] === hidden[1]) return rows;
  return [
    { ...row(`${pathOf('')} (hidden)`, { before: hidden[0], after: hidden[1] }), secret: holdsSecret(after) },
    ...rows,
  ];
}

function holdsSecret(form: Value = null): boolean {
  return markersIn(form).some(({ tag }) => SECRET_TAGS.has(tag));
}

/** A few large values must not push other changes out, so rows beyond the limit lose only their values. */
function withinBytes(rows: readonly Row[]): Row[] {
  let left: number = LIMITS.diffBytes;
  return rows.map(({ before, after, ...row }) => {
    const bytes = canonicalBytes([before ?? null, after ?? null]).length;
    if (bytes > left) return row;
    left -= bytes;
    return { ...row, before, after };
  });
}

/** Counts, sample minions and memberships by rule stay out, so that a new minion keeps a plan fresh. */
function digestOf(differences: readonly Difference[], effects: Effects | undefined): string {
  const changes = differences.map(({ planned }) => orderedText(fingerprintOf(planned)));
  const rows = (effects?.changes ?? []).map(({ path, env, before, after, secret }) => {
    const fields = Object.entries({ path, env, before, after, secret });
    return orderedText(objectOf(fields.filter((field): field is [string, Value] => field[1] !== undefined)));
  });
  return createHash('sha256')
    .update([...changes.sort(), '', ...rows.sort()].join('\n'))
    .digest('hex');
}
