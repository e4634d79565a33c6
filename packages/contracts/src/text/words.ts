/** Picks the singular or plural form for a count. The forms can include a verb: `minion keeps`, `minions keep`. */
export function plural(count: number, singular: string, many = `${singular}s`): string {
  return count === 1 ? singular : many;
}

/** Formats a count with its noun: `1 minion`, `2 minions`. */
export function quantity(count: number, singular: string, many?: string): string {
  return `${count} ${plural(count, singular, many)}`;
}
