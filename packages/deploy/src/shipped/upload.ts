// Copies Node.js and nats-server to the hosts that need them.
import { createReadStream, existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { hasChecksum, hashAndVerify } from '../checksums.ts';
import { buildInstallCliLauncherScript, type ReleaseLocation } from '../hosts/release.ts';
import { runOnHost } from '../hosts/shell.ts';
import type { Installation } from '../installation.ts';
import { createTempDir } from '../temp-dir.ts';
import { getErrorMessage } from '../text.ts';
import { listMissingBuildTools, packShippedPrograms } from './build.ts';
import {
  type Architecture,
  getProgramFolder,
  getRuntimeArchiveName,
  type PinnedProgram,
  SHIPPED_PROGRAMS_ROOT,
} from './pins.ts';

export type ProgramUpload = PinnedProgram & { host: string };

/** Lists the programs that the hosts will use but do not have yet. */
export const listPendingUploads = ({ facts, hosts }: Installation): ProgramUpload[] =>
  hosts.flatMap((host) =>
    (facts.get(host)?.shipped ?? []).flatMap(({ isUnpacked, ...pin }) =>
      isUnpacked ? [] : { ...pin, host },
    ),
  );

const groupUploadsByArch = (site: Installation) => Map.groupBy(listPendingUploads(site), ({ arch }) => arch);

/** An archive belongs next to the release or, if colonnade.yaml names none, next to that file. */
const getArchivePath = (site: Installation, release: ReleaseLocation, arch: Architecture) =>
  path.join(
    release.archive ? path.dirname(release.archive) : site.dir,
    getRuntimeArchiveName(site.version, arch),
  );

/**
 * Checks that every pending program is in an intact archive, or can be built here.
 * @throws ColonnadeError `misconfigured`
 */
export async function assertShippedProgramsAvailable(
  site: Installation,
  release: ReleaseLocation,
): Promise<void> {
  const createRefusal = (reason: string) =>
    new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);
  for (const [arch, uploads] of groupUploadsByArch(site)) {
    const archive = getArchivePath(site, release, arch);
    if (existsSync(archive)) {
      if (!hasChecksum(archive))
        throw createRefusal(`${archive} cannot be verified: put the SHA256SUMS of its release next to it`);
      await hashAndVerify(archive, site.print);
      continue;
    }
    const tools = [...new Set(listMissingBuildTools(uploads))].join(' and ');
    if (tools === '') continue;
    const names = [...new Set(uploads.map(({ name }) => name))].join(' and ');
    throw createRefusal(
      `${names} must be installed on ${[...new Set(uploads.map(({ host }) => host))].join(', ')}. Put this release's ${path.basename(archive)} and SHA256SUMS in ${path.dirname(archive)}, or install ${tools} on this machine so that "deploy" can build the archive`,
    );
  }
}

/** Unpacks the pending programs alongside earlier versions. No running process is affected. */
export async function uploadShippedPrograms(site: Installation, release: ReleaseLocation): Promise<void> {
  for (const [arch, uploads] of groupUploadsByArch(site)) {
    await using staging = await createTempDir();
    const suppliedArchive = getArchivePath(site, release, arch);
    const archive = existsSync(suppliedArchive)
      ? suppliedArchive
      : path.join(staging.dir, path.basename(suppliedArchive));
    const pins = [...new Set(uploads.map(({ name }) => name))].map((name) => ({ name, arch }));
    if (archive !== suppliedArchive) await packShippedPrograms(archive, pins, site.print);
    const uploadsByHost = [...Map.groupBy(uploads, ({ host }) => host)];
    await Promise.all(
      uploadsByHost.map(([host, hostUploads]) => unpack(site, host, hostUploads, archive, release)),
    );
  }
}

/** Runs each program once before moving it into place, so that no unit is pointed at one that cannot start. */
async function unpack(
  site: Installation,
  host: string,
  pins: readonly PinnedProgram[],
  archive: string,
  release: ReleaseLocation,
): Promise<void> {
  const folders = pins.map(getProgramFolder);
  const partial = `${SHIPPED_PROGRAMS_ROOT}/.partial`;
  const script = `rm -rf ${partial}; mkdir -p ${partial}; cd ${partial}
tar -xzf - --no-same-owner ${folders.join(' ')}
${pins.map((pin) => `${getProgramFolder(pin)}/bin/${pin.name} --version`).join('\n')}
sync -f .; mv ${folders.join(' ')} ${SHIPPED_PROGRAMS_ROOT}; cd /; rmdir ${partial}
if [ -d ${release.folder} ]; then ${buildInstallCliLauncherScript(site, host, release)}; fi`;
  site.print(`${host}: unpacking ${folders.join(', ')}`);
  await runOnHost(site, host, script, createReadStream(archive)).catch((error) => {
    site.signal.throwIfAborted();
    throw new ColonnadeError(
      'unavailable',
      `nothing was restarted: could not install ${folders.join(', ')} on ${getErrorMessage(error)}. Fix that, or install ${pins.map(({ name }) => name).join(' and ')} there yourself`,
    );
  });
}
