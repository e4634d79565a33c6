/** Advertised in every service's metadata, to tell processes of this release from those of earlier ones. */
export const CAPABILITIES = {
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
  /** The service knows that pillar trees can look secrets up. */
  lookups: '1',
  /** The service knows that a webhook's requests can have several signatures. */
  signatures: '1',
  /** The service understands team roles, and the records that belong to teams. */
  teams: '1',
} as const;

export type Capability = keyof typeof CAPABILITIES;

export function listCapabilities(metadata: Readonly<Record<string, string>> | undefined): Capability[] {
  return (Object.keys(CAPABILITIES) as Capability[]).filter(
    (name) => metadata?.[name] === CAPABILITIES[name],
  );
}
