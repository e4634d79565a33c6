/** The earlier release whose output scripts still expect, or undefined for today's. */
export type CompatibilityRelease = '0.4' | undefined;

/** Any other value is ignored rather than refused, because the variable may be meant for another program. */
export function parseCompatibility(text: string | undefined): CompatibilityRelease {
  return text === '0.4' ? text : undefined;
}

export function warnIfInvalidCompatibility(text: string | undefined, warn: (message: string) => void): void {
  if (text && parseCompatibility(text) === undefined)
    warn('COMPATIBILITY is ignored; to keep the behavior of Colonnade 0.4.0, set it to exactly 0.4');
}
