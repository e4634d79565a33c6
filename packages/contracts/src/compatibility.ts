const RELEASES = ['0.4', '0.5'] as const;
const VALUES = [...RELEASES, '0.4,0.5'] as const;

/** The earlier releases whose output scripts still expect, or undefined for today's. */
export type CompatibilityRelease = (typeof VALUES)[number] | undefined;

/** Any other value is ignored rather than refused, because the variable may be meant for another program. */
export function parseCompatibility(text: string | undefined): CompatibilityRelease {
  const sorted = text?.split(/ *, */u).sort().join();
  return VALUES.find((value) => value === sorted);
}

/** Neither release implies the other, because their scripts can expect opposite results. */
export function isCompatibleWith(
  compatibility: CompatibilityRelease,
  release: (typeof RELEASES)[number],
): boolean {
  return compatibility?.includes(release) ?? false;
}

export function warnIfInvalidCompatibility(text: string | undefined, warn: (message: string) => void): void {
  if (text && parseCompatibility(text) === undefined)
    warn(
      'COMPATIBILITY is ignored; to keep the behavior of earlier releases, set it to "0.4", "0.5" or "0.4,0.5"',
    );
}
