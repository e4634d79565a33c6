/**
 * Shortens a string to at most `max` UTF-16 units. The result is always well formed, because a message cannot carry
 * half of a surrogate pair.
 */
export function clipText(text: string, max: number): string {
  return (text.length > max ? `${text.slice(0, max - 1)}…` : text).toWellFormed();
}
