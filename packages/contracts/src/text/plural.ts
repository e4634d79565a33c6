/** Picks the singular or plural form for a count. The forms can include a verb: `minion keeps`, `minions keep`. */
export function pluralize(count: number, singular: string, plural = `${singular}s`): string {
  return count === 1 ? singular : plural;
}

/** Formats a count with its noun: `1 minion`, `2 minions`. */
export function formatQuantity(count: number, singular: string, plural?: string): string {
  return `${count} ${pluralize(count, singular, plural)}`;
}
