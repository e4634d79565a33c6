import type { Installation } from '../installation.ts';
import { getProgramFolder, SHIPPED_PROGRAMS_ROOT, type ShippedProgramName } from './pins.ts';

/** On a host that runs containers, the jobs' copy of the programs in the images. */
export const IMAGE_PROGRAMS_DIR = '/opt/colonnade/from-images';
export const IMAGE_RELEASE_DIR = `${IMAGE_PROGRAMS_DIR}/release`;

/** Like `renderPathExport`, but for a command that runs on the host itself, even if the parts run in containers. */
export const renderHostPathExports = (
  site: Installation,
  host: string,
  names: readonly ShippedProgramName[],
): string =>
  site.config.image === undefined
    ? names.map((name) => renderPathExport(site, host, name)).join('')
    : `export PATH=${IMAGE_PROGRAMS_DIR}/bin:"$PATH" LD_LIBRARY_PATH=${IMAGE_PROGRAMS_DIR}/lib\n`;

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
