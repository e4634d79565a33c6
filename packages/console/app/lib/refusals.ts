/** The API's advice to force a write. The console cannot, and knows no flags. */
const FORCE_ADVICE =
  /(?:, or write anyway with|\. To write anyway, add|\.) --force (?:\(\?force=true\)|skips [^.]*)$/u;

/** A refusal of the API, without the advice that only a command can follow. */
export function withoutForce(detail: string): string {
  return detail.replace(FORCE_ADVICE, '');
}
