/**
 * Keeps the first `max` items, and replaces the rest with one that says "and 3 more".
 * @param total the length of the whole list, if `items` is only its beginning
 */
export function shortenList<T>(items: readonly T[], max: number, total = items.length): (T | string)[] {
  const shown = items.slice(0, max);
  return total > shown.length ? [...shown, `and ${total - shown.length} more`] : shown;
}

/** Like `shortenList`, but returns a phrase such as "a, b and 3 more". */
export function formatShortList(items: readonly string[], max: number, total = items.length): string {
  const shown = items.slice(0, max);
  return shown.join(', ') + (total > shown.length ? ` and ${total - shown.length} more` : '');
}
