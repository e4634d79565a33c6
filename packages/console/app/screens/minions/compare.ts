import type { Answer } from '../../api/client.ts';
import { isSame } from '../../lib/values.ts';

export type Pillar = Answer<'GET /explain'>['keys'][number];
/** A missing side: the minion does not get the pillar. */
export type PillarChange = { name: string; before?: Pillar; after?: Pillar };

/** What differs between two merged pillars of a minion. Without values, another origin counts as a change. */
export function comparePillars(
  before: readonly Pillar[],
  after: readonly Pillar[],
  hasValues: boolean,
): Record<'gained' | 'lost' | 'changed', PillarChange[]> {
  const [old, fresh] = [deliveredOf(before), deliveredOf(after)];
  const all = [...new Set([...old.keys(), ...fresh.keys()])].map((name) => ({
    name,
    before: old.get(name),
    after: fresh.get(name),
  }));
  return {
    gained: all.filter(({ before }) => before === undefined),
    lost: all.filter(({ after }) => after === undefined),
    changed: all.filter(({ before, after }) => before && after && !isAlike(before, after, hasValues)),
  };
}

/** The paths of the references that cannot be resolved. One of them fails the whole merge. */
export function findBroken(pillars: readonly Pillar[]): string[] {
  return [...deliveredOf(pillars).values()].flatMap(({ name, fields = [] }) =>
    fields.filter(({ fault }) => fault !== undefined).map(({ path }) => (path ? `${name}:${path}` : name)),
  );
}

function deliveredOf(pillars: readonly Pillar[]): Map<string, Pillar> {
  return new Map(pillars.filter(({ hidden }) => !hidden).map((pillar) => [pillar.name, pillar]));
}

/** Secrets are masked, so two of them are alike only if they have the same origin. */
function isAlike(before: Pillar, after: Pillar, hasValues: boolean): boolean {
  if (before.fields && after.fields) return isSame(traitsOf(before.fields), traitsOf(after.fields));
  const isOpen = hasValues && [before, after].every(({ is_secret, fields }) => !is_secret && !fields);
  return isOpen ? isSame(before.value, after.value) : originsOf(before) === originsOf(after);
}

function traitsOf(fields: NonNullable<Pillar['fields']>) {
  return fields.map(({ path, value, is_secret, from, refers_to = [] }) => [
    path,
    value,
    is_secret ? [from, ...refers_to.map((target) => target.from)] : [],
  ]);
}

function originsOf({ winner, overrode, merge }: Pillar): string {
  return [winner, ...(merge ? overrode : [])].map(({ pid }) => pid).join();
}
