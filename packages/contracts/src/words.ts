/** The words that go with a count: `one` for 1, else `many`. A verb can be part of them: `minion keeps`, `minions keep`. */
export function plural(count: number, one: string, many = `${one}s`): string {
  return count === 1 ? one : many;
}

/** A count and its words, as `plural` chooses them: `1 minion`, `2 minions`. */
export function quantity(count: number, one: string, many?: string): string {
  return `${count} ${plural(count, one, many)}`;
}
