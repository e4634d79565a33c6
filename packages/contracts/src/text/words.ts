/** Picks the singular or plural form for a count. The forms can include a verb: `minion keeps`, `minions keep`. */
export function plural(count: number, one: string, many = `${one}s`): string {
  return count === 1 ? one : many;
}

/** Formats a count with its noun: `1 minion`, `2 minions`. */
export function quantity(count: number, one: string, many?: string): string {
  return `${count} ${plural(count, one, many)}`;
}
