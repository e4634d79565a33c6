// `colonnade.export` writes a stop where it doesn't know what Salt would give. See docs/reference/export.md#stops.

/** The missing pillar that a stop refers to. */
export const EXPORT_STOP_PILLAR = 'colonnade_stop';
/** An export with stops creates an empty collection whose ID is its master's, followed by this. */
export const STOPS_COLLECTION_SUFFIX = '.00-stops';

/** Whether a pillar is a stop, or lifts one. */
export function isExportStopPillarName(name: string): boolean {
  return name.startsWith(`${EXPORT_STOP_PILLAR}/`);
}
