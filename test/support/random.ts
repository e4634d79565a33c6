/** A seeded source of repeatable random choices. */
export type Random = {
  /** Returns a random whole number below `bound`. */
  below(bound: number): number;
  chance(probability: number): boolean;
  pick<T>(list: readonly T[]): T;
  /** Picks up to `maxCount` distinct items. */
  pickSome<T>(list: readonly T[], maxCount: number): T[];
};

export function createRandom(seed: number): Random {
  let state = seed >>> 0;
  const next = () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t = (t + Math.imul(t ^ (t >>> 7), t | 61)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
  const below = (bound: number) => Math.floor(next() * bound);
  const pick = <T>(list: readonly T[]) => list[below(list.length)] as T;
  return {
    below,
    chance: (probability) => next() < probability,
    pick,
    pickSome: (list, maxCount) => [...new Set(Array.from({ length: below(maxCount + 1) }, () => pick(list)))],
  };
}
