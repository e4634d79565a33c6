// An independent model of where secrets go and whose merge fails. It shares no code with pillar-api or the merge.
import assert from 'node:assert/strict';

export type Pillar = {
  pid: string;
  name: string;
  tgt_id: string;
  pillarenv: string;
  is_secret: boolean;
  clock: number;
  value: unknown;
  outline?: unknown;
};
export type Minion = { master: string; id: string; collections: string[] };

/** No two pillars have the same name, so a minion's merge is all pillars of its collections. */
export type State = { pillars: Pillar[]; minions: Minion[] };

export type Rights = { mayReveal(name: string): boolean; mayJoin: boolean };

/** A secret, which its field id or its pid marks, or a reference. */
type Leaf = { pillar: Pillar; path: string; tag: string; content: string };

function leavesOf(pillar: Pillar): Leaf[] {
  if (pillar.outline === undefined)
    return pillar.is_secret ? [{ pillar, path: '', tag: '!sealed', content: pillar.pid }] : [];
  const visit = (value: unknown, path: string): Leaf[] =>
    Object.entries(typeof value === 'object' && value !== null ? value : {}).flatMap(([key, member]) =>
      key.startsWith('!') ? { pillar, path, tag: key, content: member } : visit(member, `${path}:${key}`),
    );
  return visit(pillar.outline, '');
}

function placeOf({ pillar, path }: Leaf): string {
  return `${pillar.name}${path} in ${pillar.tgt_id}`;
}

/** The secrets that a leaf delivers from among these pillars. `missing` marks a broken reference. */
function resolve(leaf: Leaf, pillars: readonly Pillar[]): (Leaf | 'missing')[] {
  if (leaf.tag === '!sealed') return [leaf];
  const [name, key] = leaf.content.split(':');
  const target = pillars.find((one) => one.name === name);
  const shown = target?.outline ?? target?.value;
  if (target === undefined || (key !== undefined && !Object.hasOwn(Object(shown), key))) return ['missing'];
  const below = leavesOf(target).filter(({ path }) => key === undefined || path === `:${key}`);
  return below.flatMap((one) => resolve(one, pillars));
}

/** The minions that had a pillar before, and get an error now. */
export function newlyFailing(before: State, after: State): string[] {
  const failing = ({ minions, pillars }: State) =>
    minions.flatMap(({ id, collections }) => {
      const merged = pillars.filter(({ tgt_id }) => collections.includes(tgt_id));
      return merged.flatMap(leavesOf).some((leaf) => resolve(leaf, merged).includes('missing')) ? id : [];
    });
  return failing(after).filter((id) => !failing(before).includes(id));
}

/** Gives a function that fails if a step gave a secret a new place or a new reader without the right. */
export function createSecretWatch(): (before: State, after: State, rights: Rights) => void {
  /** Where each secret was seen last. */
  const lastSeen = new Map<string, Leaf[]>();
  return (before, after, { mayReveal, mayJoin }) => {
    const earlier = before.pillars.flatMap(leavesOf);
    const secrets = earlier.filter(({ tag }) => tag === '!sealed');
    for (const [mark, leaves] of Map.groupBy(secrets, ({ content }) => content)) lastSeen.set(mark, leaves);
    for (const leaf of after.pillars.flatMap(leavesOf)) {
      const known = leaf.tag === '!sealed' ? lastSeen.get(leaf.content) : earlier;
      // A secret that nobody has seen before came with the change.
      if (known === undefined) continue;
      if (known.some((one) => one.content === leaf.content && placeOf(one) === placeOf(leaf))) continue;
      for (const source of leaf.tag === '!sealed' ? known : resolve(leaf, after.pillars))
        if (source !== 'missing')
          assert.ok(mayReveal(source.pillar.name), `${placeOf(source)} has leaked to ${placeOf(leaf)}`);
    }
    for (const { master, id, collections } of after.minions) {
      const was = before.minions.find((one) => one.master === master && one.id === id)?.collections ?? [];
      assert.ok(mayJoin || collections.every((one) => was.includes(one)), `${master}/${id} is a new reader`);
    }
  };
}
