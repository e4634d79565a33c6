const PREFERS_DETAILS = /(?:^|,)\s*details\s*(?:[,;]|$)/iu;

/**
 * Whether a request has `Prefer: details`. For some writes, the CLI of 0.6.0 prints every field of the response, so a new
 * one would add a row to a script's input. This is a header because an older pillar-api refuses an unknown query field.
 */
export function prefersDetails(prefer: string): boolean {
  return PREFERS_DETAILS.test(prefer);
}
