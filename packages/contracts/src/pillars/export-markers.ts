// The names by which Colonnade recognizes what `colonnade.export` wrote. Estates store them, so they must never change.
// `npm run generate` copies them to the export's markers.py.

/**
 * The missing pillar that a stop refers to. The export writes a stop where it doesn't know what Salt would give. See
 * docs/salt/export.md#stops.
 */
export const EXPORT_STOP_PILLAR = 'colonnade_stop';
/** An export with stops creates an empty collection whose ID is its master's, followed by this. */
export const STOPS_COLLECTION_SUFFIX = '.00-stops';
/** Stands for the top file in the name of a stop. */
export const TOP_FILE_LABEL = 'top';
/** Follows the master's ID in the ID of a file's collection. */
export const FILE_COLLECTION_INFIX = '.sls.';
/** Marks a collection with the values that several minions need on top of their files' collections. */
export const SAME_COLLECTION_INFIX = '.same.';
/** Marks a collection whose placeholders put the keys of some minions in Salt's order. */
export const ORDER_COLLECTION_INFIX = '.order.';
/** Ends the name of a collection that holds a single host's file. `minion add --like` leaves these out. */
export const SINGLE_HOST_SUFFIX = ' (one host)';
/** Ends the name of a collection that lists its members, because the export could not prove a rule. */
export const UNPROVED_SUFFIX = ' (not proved)';
/** The pillar that lists the paths that `plain=` has cleared as not secret. */
export const PLAIN_PATHS_PILLAR = 'colonnade_plain';

/** Whether a pillar is a stop, or lifts one. */
export function isExportStopPillarName(name: string): boolean {
  return name.startsWith(`${EXPORT_STOP_PILLAR}/`);
}

/** Precedes a stop's own message in the error of a merge. */
export const EXPORT_STOP_MESSAGE = 'the export stopped this pillar';
