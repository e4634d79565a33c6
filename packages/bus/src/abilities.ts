/** The metadata of every service. It tells a process of this release from an earlier one. */
export const ABILITIES = {
  /** It opens an estate with reviews. */
  review: '1',
  /** It reads the markers and rule operators of 0.4.0. */
  markers: '1',
} as const;

export type Ability = keyof typeof ABILITIES;

export function abilitiesIn(metadata: Readonly<Record<string, string>> | undefined): Ability[] {
  return (Object.keys(ABILITIES) as Ability[]).filter((name) => metadata?.[name] === ABILITIES[name]);
}
