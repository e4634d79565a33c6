import type { Installation } from '../installation.ts';
import { getProgramFolder, SHIPPED_PROGRAMS_ROOT, type ShippedProgramName } from './pins.ts';

/**
 * Returns a shell line that puts our copy of a program first on the PATH, where hooks and root key recipes find it too.
 * The line is empty if the host uses its own copy.
 */
export function renderPathExport(site: Installation, host: string, name: ShippedProgramName): string {
  const pin = site.facts.get(host)?.shipped?.find((candidate) => candidate.name === name);
  return pin === undefined
    ? ''
    : `export PATH=${SHIPPED_PROGRAMS_ROOT}/${getProgramFolder(pin)}/bin:"$PATH"\n`;
}
