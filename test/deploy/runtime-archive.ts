import path from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { writeChecksums } from '../../packages/deploy/src/checksums.ts';
import { packShippedPrograms } from '../../packages/deploy/src/shipped/build.ts';
import {
  type Architecture,
  getRuntimeArchiveName,
  SHIPPED_PROGRAMS,
} from '../../packages/deploy/src/shipped/pins.ts';
import type { Operator } from './operator.ts';

/**
 * Puts this machine's runtime archive and its checksum in the operator's folder, as if they had been downloaded.
 * @returns the name of the archive
 */
export async function stageRuntimeArchive({ resolvePath }: Operator): Promise<string> {
  const arch = process.arch as Architecture;
  const archive = resolvePath(getRuntimeArchiveName(manifest.version, arch));
  await packShippedPrograms(
    archive,
    SHIPPED_PROGRAMS.map((name) => ({ name, arch })),
    () => {},
  );
  await writeChecksums(resolvePath(''), [path.basename(archive)]);
  return path.basename(archive);
}
