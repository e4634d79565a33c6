import type { ExplainedField } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';
import { formatReference } from '@colonnade/value/outline';
import type { ApiResponse } from '../../api/client.ts';
import { isSameValue } from '../../lib/values.ts';

export type MergedPillarEntry = ApiResponse<'GET /explain'>['keys'][number];
/** A missing side means that the minion does not get the pillar. */
export type MergedPillarEntryChange = { name: string; before?: MergedPillarEntry; after?: MergedPillarEntry };

/** Compares two merged pillars of a minion. Without values, a different origin counts as a change. */
export function diffMergedPillars(
  before: readonly MergedPillarEntry[],
  after: readonly MergedPillarEntry[],
  hasValues: boolean,
): Record<'gained' | 'lost' | 'changed', MergedPillarEntryChange[]> {
  const oldPillars = indexDelivered(before);
  const newPillars = indexDelivered(after);
  const allOldPillars = indexByName(before);
  const allNewPillars = indexByName(after);
  const hasOriginChanges =
    before.length !== after.length ||
    after.some((pillar) => getOriginKey(pillar) !== getOriginKey(allOldPillars.get(pillar.name)));
  /**
   * Without values, the targets of references are unknown, so any pillar with an outline may change when another pillar
   * does.
   */
  const isUnchanged = (oldPillar: MergedPillarEntry, newPillar: MergedPillarEntry) => {
    if (!hasValues)
      return (
        getOriginKey(oldPillar) === getOriginKey(newPillar) &&
        !(hasOriginChanges && newPillar.hidden !== undefined)
      );
    return isSameValue(toComparable(oldPillar, allOldPillars), toComparable(newPillar, allNewPillars));
  };
  const pairs = [...new Set([...oldPillars.keys(), ...newPillars.keys()])].map((name) => ({
    name,
    before: oldPillars.get(name),
    after: newPillars.get(name),
  }));
  return {
    gained: pairs.filter(({ before }) => before === undefined),
    lost: pairs.filter(({ after }) => after === undefined),
    changed: pairs.filter(({ before, after }) => before && after && !isUnchanged(before, after)),
  };
}

/** Returns the paths of the references that cannot be resolved. A single one makes the whole merge fail. */
export function findBrokenReferences(pillars: readonly MergedPillarEntry[]): string[] {
  return [...indexDelivered(pillars).values()].flatMap(({ name, fields = [] }) =>
    fields.filter(({ fault }) => fault !== undefined).map(({ path }) => (path ? `${name}:${path}` : name)),
  );
}

function indexDelivered(pillars: readonly MergedPillarEntry[]): Map<string, MergedPillarEntry> {
  return indexByName(pillars.filter(({ hidden }) => !hidden));
}

function indexByName(pillars: readonly MergedPillarEntry[]): Map<string, MergedPillarEntry> {
  return new Map(pillars.map((pillar) => [pillar.name, pillar]));
}

/** Returns the comparable parts of a pillar. Secrets are masked, so they are compared by origin instead. */
function toComparable(pillar: MergedPillarEntry, pillars: ReadonlyMap<string, MergedPillarEntry>): Value {
  if (pillar.fields === undefined)
    return pillar.is_secret ? ['secret', getOriginKey(pillar) ?? ''] : ['plain', pillar.value];
  return pillar.fields.map((field) => [
    field.path,
    field.value,
    field.is_secret ? listSecretSources(field, pillars) : [],
  ]);
}

/** Returns the scopes of a secret field and of all the secret fields that its references lead to. */
function listSecretSources(
  startField: ExplainedField,
  pillars: ReadonlyMap<string, MergedPillarEntry>,
): Value {
  const reached = new Set([startField]);
  for (const { refers_to: targets = [] } of reached) {
    for (const { name, path } of targets) {
      const isReferenced = (field: ExplainedField) =>
        pathsOverlap(path, [formatReference(name), field.path].filter(Boolean).join(':'));
      for (const field of pillars.get(name)?.fields ?? [])
        if (field.is_secret && isReferenced(field)) reached.add(field);
    }
  }
  return [...reached].map(({ from, refers_to: targets = [] }) => [
    from,
    ...targets.map((target) => target.from),
  ]);
}

/** Whether either path is equal to or below the other. */
function pathsOverlap(a: string, b: string): boolean {
  return `${a}:`.startsWith(`${b}:`) || `${b}:`.startsWith(`${a}:`);
}

function getOriginKey(pillar: MergedPillarEntry | undefined): string | undefined {
  return pillar && [pillar.winner, ...(pillar.merge ? pillar.overrode : [])].map(({ pid }) => pid).join();
}
