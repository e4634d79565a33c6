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
  const [old, fresh] = [deliveredOf(before), deliveredOf(after)];
  const sides = [byName(before), byName(after)] as const;
  const movesAny =
    before.length !== after.length ||
    after.some((one) => originsOf(one) !== originsOf(sides[0].get(one.name)));
  /**
   * Without values, the targets of references are unknown, so any pillar with an outline may change when another pillar
   * does.
   */
  const isAlike = (ours: Pillar, theirs: Pillar) => {
    if (!hasValues)
      return originsOf(ours) === originsOf(theirs) && !(movesAny && theirs.hidden !== undefined);
    return isSame(traitsOf(ours, sides[0]), traitsOf(theirs, sides[1]));
  };
  const all = [...new Set([...old.keys(), ...fresh.keys()])].map((name) => ({
    name,
    before: old.get(name),
    after: fresh.get(name),
  }));
  return {
    gained: all.filter(({ before }) => before === undefined),
    lost: all.filter(({ after }) => after === undefined),
    changed: all.filter(({ before, after }) => before && after && !isAlike(before, after)),
  };
}

/** Returns the paths of the references that cannot be resolved. A single one makes the whole merge fail. */
export function findBroken(pillars: readonly Pillar[]): string[] {
  return [...deliveredOf(pillars).values()].flatMap(({ name, fields = [] }) =>
    fields.filter(({ fault }) => fault !== undefined).map(({ path }) => (path ? `${name}:${path}` : name)),
  );
}

function deliveredOf(pillars: readonly Pillar[]): Map<string, Pillar> {
  return byName(pillars.filter(({ hidden }) => !hidden));
}

function byName(pillars: readonly Pillar[]): Map<string, Pillar> {
  return new Map(pillars.map((pillar) => [pillar.name, pillar]));
}

/** Returns the comparable parts of a pillar. Secrets are masked, so they are compared by origin instead. */
function traitsOf(pillar: Pillar, all: ReadonlyMap<string, Pillar>): Value {
  if (pillar.fields === undefined)
    return pillar.is_secret ? ['secret', originsOf(pillar) ?? ''] : ['plain', pillar.value];
  return pillar.fields.map((field) => [
    field.path,
    field.value,
    field.is_secret ? sourcesOf(field, all) : [],
  ]);
}

/** Returns the scopes of a secret field and of all the secret fields that its references lead to. */
function sourcesOf(first: ExplainedField, all: ReadonlyMap<string, Pillar>): Value {
  const reached = new Set([first]);
  for (const { refers_to: targets = [] } of reached) {
    for (const { name, path } of targets) {
      const isNamed = (field: ExplainedField) =>
        overlap(path, [writeReference(name), field.path].filter(Boolean).join(':'));
      for (const field of all.get(name)?.fields ?? [])
        if (field.is_secret && isNamed(field)) reached.add(field);
    }
  }
  return [...reached].map(({ from, refers_to: targets = [] }) => [
    from,
    ...targets.map((target) => target.from),
  ]);
}

/** Whether either path is equal to or below the other. */
function overlap(a: string, b: string): boolean {
  return `${a}:`.startsWith(`${b}:`) || `${b}:`.startsWith(`${a}:`);
}

function originsOf(pillar: Pillar | undefined): string | undefined {
  return pillar && [pillar.winner, ...(pillar.merge ? pillar.overrode : [])].map(({ pid }) => pid).join();
}
