/** The faults of a file that is intact, but isn't the one that the process loaded. Either may be the real one. */
export const REPLACED_FILE_FAULTS = { key: 'holds a different key', store: 'was replaced by another file' };

export function isReplacedFile({ fault }: { fault: string }): boolean {
  return Object.values(REPLACED_FILE_FAULTS).includes(fault);
}
