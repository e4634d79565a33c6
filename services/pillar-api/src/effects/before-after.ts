export type BeforeAfter<T> = readonly [before: T, after: T];

export function mapBeforeAfter<T, U>(
  [before, after]: BeforeAfter<T>,
  map: (item: T, side: 0 | 1) => U,
): BeforeAfter<U> {
  return [map(before, 0), map(after, 1)];
}
