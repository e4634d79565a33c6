import { type BulkRecord, type CollectionRule, LIMITS } from '@colonnade/contracts';
import { fromPlain, type Value, valuesEqual } from '@colonnade/value';
import type { FileWarning } from './problem.ts';
import { TOP_FILE, type TopEntry } from './salt-top.ts';

export type StoredCollection = {
  id: string;
  name: string;
  parent_id: string | null;
  rule: Value | undefined;
};

/**
 * Returns the record, if any, that turns the globs of a collection's targets into a membership rule for one master's
 * minions. An existing rule is never replaced. Targets that get no rule are reported in `notes`.
 */
export function buildMembershipRuleRecords(
  { rule: existingRule, ...collection }: StoredCollection,
  entries: readonly TopEntry[],
  master: string,
  notes: FileWarning[],
): BulkRecord[] {
  const { id } = collection;
  const targets = entries.flatMap((entry) => (entry.kind === 'collection' && entry.id === id ? [entry] : []));
  // Rules don't support [sets], and one condition is reserved for the master.
  const globs = targets
    .filter(({ matchesMinion, match }) => matchesMinion !== undefined && !match.includes('['))
    .slice(0, LIMITS.ruleConditions - 1);
  const any = globs.map(({ match }): CollectionRule => ({ field: 'minion_id', op: 'glob', pattern: match }));
  const rule: CollectionRule = { all: [{ field: 'master', op: 'eq', value: master }, { any }] };
  const hasDifferentRule = existingRule !== undefined && !valuesEqual(existingRule, fromPlain(rule));
  for (const { match } of targets.filter((target) => hasDifferentRule || !globs.includes(target))) {
    const reason = hasDifferentRule
      ? `${id} keeps its membership rule; check that it covers ${JSON.stringify(match)} of ${master}`
      : `${JSON.stringify(match)} gets no membership rule, so new minions do not join ${id}; use "collection rule set" or "minion add"`;
    notes.push({ file: TOP_FILE, reason: `warning: ${reason}` });
  }
  const last = globs.at(-1);
  const before = last === undefined ? [] : entries.slice(0, entries.indexOf(last));
  for (const other of new Set(before.flatMap((entry) => (entry.kind === 'collection' ? [entry.id] : [])))) {
    if (other <= id) continue;
    const reason = `warning: rules apply in order of collection id, so ${other} overrides ${id} for a new minion in both, unlike in ${TOP_FILE}`;
    notes.push({ file: TOP_FILE, reason });
  }
  return existingRule === undefined && globs.length > 0 ? [{ kind: 'collection', ...collection, rule }] : [];
}
