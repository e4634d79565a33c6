import type { ExplainedField } from '@colonnade/contracts';
import type { Value } from '@colonnade/value/json';
import { writeReference } from '@colonnade/value/outline';
import type { Answer } from '../../api/client.ts';
import { isSame } from '../../lib/values.ts';

export type Pillar = Answer<'GET /explain'>['keys'][number];
/** A missing side means that the minion does not get the pillar. */
export type PillarChange = { name: string; before?: Pillar; after?: Pillar };

/** Compares two merged pillars of a minion. Without values, a different origin counts as a change. */
export function comparePillars(
  before: readonly Pillar[],
  after: readonly Pillar[],
  hasValues: boolean,
): Record<'gained' | 'lost' | 'changed', PillarChange[]> {
  const [oldPillars, newPillars] = [indexDelivered(before), indexDelivered(after)];
  const sides = [indexByName(before), indexByName(after)] as const;
  const hasOriginChanges =
    before.length !== after.length ||
    after.some((pillar) => getOriginKey(pillar) !== getOriginKey(sides[0].get(pillar.name)));
  /**
   * Without values, the targets of references are unknown, so any pillar with an outline may change when another pillar
   * does.
   */
  const isUnchanged = (oldPillar: Pillar, newPillar: Pillar) => {
    if (!hasValues)
      return (
        getOriginKey(oldPillar) === getOriginKey(newPillar) &&
        !(hasOriginChanges && newPillar.hidden !== undefined)
      );
    return isSame(toComparable(oldPillar, sides[0]), toComparable(newPillar, sides[1]));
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
export function findBroken(pillars: readonly Pillar[]): string[] {
  return [...indexDelivered(pillars).values()].flatMap(({ name, fields = [] }) =>
    fields.filter(({ fault }) => fault !== undefined).map(({ path }) => (path ? `${name}:${path}` : name)),
  );
}

function indexDelivered(pillars: readonly Pillar[]): Map<string, Pillar> {
  return indexByName(pillars.filter(({ hidden }) => !hidden));
}

function indexByName(pillars: readonly Pillar[]): Map<string, Pillar> {
  return new Map(pillars.map((pillar) => [pillar.name, pillar]));
}

/** Returns the comparable parts of a pillar. Secrets are masked, so they are compared by origin instead. */
function toComparable(pillar: Pillar, pillars: ReadonlyMap<string, Pillar>): Value {
  if (pillar.fields === undefined)
    return pillar.is_secret ? ['secret', getOriginKey(pillar) ?? ''] : ['plain', pillar.value];
  return pillar.fields.map((field) => [
    field.path,
    field.value,
    field.is_secret ? listSecretSources(field, pillars) : [],
  ]);
}

/** Returns the scopes of a secret field and of all the secret fields that its references lead to. */
function listSecretSources(startField: ExplainedField, pillars: ReadonlyMap<string, Pillar>): Value {
  const reached = new Set([startField]);
  for (const { refers_to: targets = [] } of reached) {
    for (const { name, path } of targets) {
      const isReferenced = (field: ExplainedField) =>
        pathsOverlap(path, [writeReference(name), field.path].filter(Boolean).join(':'));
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

function getOriginKey(pillar: Pillar | undefined): string | undefined {
  return pillar && [pillar.winner, ...(pillar.merge ? pillar.overrode : [])].map(({ pid }) => pid).join();
}
