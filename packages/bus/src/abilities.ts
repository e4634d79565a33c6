/** Advertised in every service's metadata, to tell processes of this release from those of earlier ones. */
export const ABILITIES = {
  /** The service supports estates that use reviews. */
  review: '1',
  /** The service understands the markers and rule operators added in 0.4.0. */
  markers: '1',
  /** The service reports what became of each minion's requests and policies. */
  outcomes: '1',
  /** The service takes the reports of masters. */
  reports: '1',
  /** The service understands the rule operator `like` and a default merge strategy. */
  matching: '1',
  /** The service understands the stops of an export, and rules on a list's positions and length. */
  stops: '1',
} as const;

export type Ability = keyof typeof ABILITIES;

export function abilitiesIn(metadata: Readonly<Record<string, string>> | undefined): Ability[] {
  return (Object.keys(ABILITIES) as Ability[]).filter((name) => metadata?.[name] === ABILITIES[name]);
}
