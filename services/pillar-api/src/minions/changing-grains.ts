// Counts how often each grain changes its minion's pillar, so that `health` can name the cause of a refresh loop.
import {
  type InventoryFacts,
  isBuiltFromGrains,
  listRuleConditions,
  type Vitals,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { getInventoryFact } from '@colonnade/merge';
import { valuesEqual } from '@colonnade/value';
import { type ChangeEvaluation, filterChangesByKind } from '../estate/pipeline-types.ts';
import { parseRule } from './membership/rule.ts';
import { formatMinionKey } from './reach.ts';

type Store = Pick<EstateStore, 'listCollections'>;
type Streak = { minion: string; grain: string; count: number; atMs: number };

/** Once its loop has ended, a grain changes only with the minion's own requests, and not always through this process. */
const FORGET_AFTER_MS = 4 * 3_600_000;
const MAX_STREAKS = 50_000;
const MAX_REPORTED = 50;

export function createChangingGrainTracker(store: Store) {
  /** Oldest first. */
  const streaks = new Map<string, Streak>();
  function prune(): void {
    for (const [key, { atMs }] of streaks) {
      if (streaks.size <= MAX_STREAKS && performance.now() - atMs < FORGET_AFTER_MS) break;
      streaks.delete(key);
    }
  }
  return {
    /** @param outcome the committed write of one inventory */
    async record(outcome: ChangeEvaluation): Promise<void> {
      const [{ before, after } = {}] = filterChangesByKind(outcome.records, 'inventory');
      if (before === undefined || after === undefined) return;
      const previous = before.facts as InventoryFacts;
      const current = after.facts as InventoryFacts;
      if (!isBuiltFromGrains(current)) return;
      const tested = (await listTestedFields(store, outcome))
        .filter((field) => !/^properties\.(?!grains\.)/u.test(field))
        .filter(
          (field) =>
            !valuesEqual(getInventoryFact(field, previous) ?? null, getInventoryFact(field, current) ?? null),
        )
        .map((field) => /^properties\.grains\.([^.]+)/u.exec(field)?.[1] ?? field);
      prune();
      const minion = formatMinionKey(after);
      for (const grain of new Set([...tested, ...(outcome.changedGrains ?? [])])) {
        const key = JSON.stringify([minion, grain]);
        const count = (streaks.get(key)?.count ?? 0) + 1;
        streaks.delete(key);
        streaks.set(key, { minion, grain, count, atMs: performance.now() });
      }
    },
    list(): Vitals['changing_grains'] {
      prune();
      return [...streaks.values()]
        .reverse()
        .sort((a, b) => b.count - a.count)
        .slice(0, MAX_REPORTED)
        .map(({ atMs, ...streak }) => ({ ...streak, age_ms: Math.round(performance.now() - atMs) }));
    },
  };
}

/** Lists the fields in the rules of the collections that the minion joins or leaves. */
async function listTestedFields(store: Store, { ruled }: ChangeEvaluation): Promise<string[]> {
  const [change] = filterChangesByKind(ruled.records, 'minion');
  if (change === undefined) return [];
  const ids = new Set(change.before?.byRule).symmetricDifference(new Set(change.after?.byRule));
  return (await store.listCollections())
    .flatMap(({ id, rule }) => (rule && ids.has(id) ? listRuleConditions(parseRule(rule)) : []))
    .map(({ field }) => field);
}
