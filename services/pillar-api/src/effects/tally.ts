import { type Effects, LIMITS, type SchemaViolationRow } from '@colonnade/contracts';
import type { PillarComparison } from './compare.ts';

export const MAX_LISTED_MINIONS = 10;

/** A minion as `master/id`, a new minion without memberships, or nobody. */
type Recipient = { minion: string } | 'new' | 'nobody';
type Row = Effects['changes'][number];
type RowCounts = Pick<Effects['broken'][number], 'env' | 'count' | 'minions' | 'new_minion'>;

export type EffectsTally = ReturnType<typeof createEffectsTally>;

/**
 * Counts the minions for each distinct row, up to the size limits of a diff.
 * @param onOmitted called with the path of each row that does not fit
 */
export function createEffectsTally(onOmitted?: (path: string) => void) {
  const changes = new Map<string, Row>();
  const broken = new Map<string, Effects['broken'][number]>();
  const violations = new Map<string, SchemaViolationRow>();
  const delivered = new Set<Row>();
  const truncatedNames = new Set<string>();
  let withheld = 0;
  let withheldInPart = 0;
  let bytes = 0;
  let affected = 0;
  let more = false;

  function count<T extends { path: string }>(
    rows: Map<string, T & RowCounts>,
    key: string,
    fields: T,
    size: number,
    env: string | undefined,
    recipient: Recipient,
  ) {
    const rowKey = `${env ?? ''} ${key}`;
    let row = rows.get(rowKey);
    if (row === undefined) {
      if (rows.size === LIMITS.diffChanges || bytes + size > LIMITS.diffBytes) {
        more = true;
        onOmitted?.(fields.path);
        return;
      }
      row = { ...fields, ...(env === undefined ? {} : { env }), count: 0, minions: [], new_minion: false };
      rows.set(rowKey, row);
      bytes += size;
    }
    if (recipient === 'new') row.new_minion = true;
    if (typeof recipient === 'string') return row;
    row.count += 1;
    if (row.minions.length < MAX_LISTED_MINIONS) row.minions.push(recipient.minion);
    return row;
  }

  return {
    /**
     * @param onCounted called with each changed row that the minion was counted in
     * @returns whether the outcomes have anything to show
     */
    add(
      recipient: Recipient,
      outcomes: readonly PillarComparison[],
      onCounted?: (row: Row) => void,
    ): boolean {
      let isAffected = false;
      for (const outcome of outcomes) {
        for (const { key, shown, bytes: size } of outcome.rows) {
          const row = count(changes, key, shown, size, outcome.env, recipient);
          if (row === undefined) truncatedNames.add(outcome.name);
          else if (!outcome.fails) delivered.add(row);
          if (row !== undefined && typeof recipient === 'object') onCounted?.(row);
        }
        for (const { key, path, reason } of outcome.broken)
          if (!count(broken, key, { path, reason }, 0, outcome.env, recipient))
            truncatedNames.add(outcome.name);
        if (outcome.more) truncatedNames.add(outcome.name);
        more ||= outcome.more;
        isAffected ||= outcome.more || outcome.rows.length + outcome.broken.length > 0;
      }
      if (isAffected && typeof recipient === 'object') affected += 1;
      return isAffected;
    },
    addViolation(
      recipient: Recipient,
      key: string,
      violation: Omit<SchemaViolationRow, keyof RowCounts>,
      env: string | undefined,
    ): void {
      count(violations, key, violation, 0, env, recipient);
    },
    addWithheld(minions: number): void {
      withheld += minions;
    },
    addWithheldInPart(): void {
      withheldInPart += 1;
    },
    affected: () => affected,
    /** The rows with the most minions come first. */
    result(): Effects {
      const sortByCount = <T extends RowCounts>(rows: Map<string, T>) =>
        [...rows.values()].sort((a, b) => b.count - a.count);
      const violationsField = violations.size === 0 ? {} : { misfits: sortByCount(violations) };
      const omittedField = truncatedNames.size === 0 ? {} : { more_names: truncatedNames.size };
      const rows = sortByCount(changes).map((row) => (delivered.has(row) ? row : { ...row, blocked: true }));
      return {
        affected,
        changes: rows,
        broken: sortByCount(broken),
        ...violationsField,
        more,
        ...omittedField,
        ...(withheld > 0 && { withheld }),
        ...(withheldInPart > 0 && { withheld_in_part: withheldInPart }),
      };
    },
  };
}
