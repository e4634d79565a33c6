import { buildPackerProgram, type PackerOptions } from '../backup/packer.ts';
import { getStateDir, type Installation } from '../installation.ts';
import { saveOutput } from '../program.ts';
import { getHostRuntime } from './install.ts';
import { startOnHost } from './shell.ts';

/** Downloads the state of a part, running or not, as a tar.gz file. @throws ColonnadeError `unavailable` */
export function downloadState(
  site: Installation,
  { part, host }: { part: PackerOptions['part']; host: string },
  file: string,
): Promise<void> {
  const program = buildPackerProgram({ part, dir: getStateDir(site, part) });
  return saveOutput(startOnHost(site, host, getHostRuntime(site, host).runNode(part)), file, program);
}
