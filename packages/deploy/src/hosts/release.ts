import { createHash } from 'node:crypto';
import { createReadStream, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { getBundlePath, IS_BUNDLED, PACKAGE_ROOT, requireFullPackage } from '@colonnade/service-kit/programs';
import { runProgramOrThrowSync } from '@colonnade/service-kit/subprocess';
import { hashAndVerify } from '../checksums.ts';
import { filterReachable, type Installation } from '../installation.ts';
import { STATE_ROOT } from '../parts.ts';
import { listPackageFilesWithoutDocs, packRelease } from '../release-files.ts';
import { renderHostPathExports } from '../shipped/path-export.ts';
import { createTempDir } from '../temp-dir.ts';
import { runOnHost } from './shell.ts';

export const CODE_ROOT = '/opt/colonnade';

/** `folder` is the code's location on a host. Without an archive, the code comes from this package or from an image. */
export type ReleaseLocation = { archive?: string; folder: string };

/**
 * Returns the release named in colonnade.yaml, or else this package.
 * @throws ColonnadeError `misconfigured` if the archive is not a release, has a different version, or does not match
 * SHA256SUMS
 */
export async function readRelease({ config, dir, version, print }: Installation): Promise<ReleaseLocation> {
  if (config.image !== undefined) return { folder: CODE_ROOT };
  const getReleaseFolder = (hash: string) => `${CODE_ROOT}/${version}-${hash.slice(0, 12)}`;
  if (config.release === undefined) return { folder: getReleaseFolder(hashPackage()) };
  const archive = path.resolve(dir, config.release);
  if (!statSync(archive, { throwIfNoEntry: false })?.isFile()) throw createInvalidReleaseError(archive);
  // Verify the checksum first, so that tar never reads a tampered archive.
  const hash = await hashAndVerify(archive, print);
  const archiveVersion = readArchiveVersion(archive);
  if (archiveVersion !== version) {
    throw new ColonnadeError(
      'misconfigured',
      `${archive} has version ${archiveVersion}, but this CLI has version ${version}: use version ${archiveVersion} of the CLI`,
    );
  }
  return { archive, folder: getReleaseFolder(hash) };
}

/** Any change to this hash restarts every service. */
function hashPackage(): string {
  requireFullPackage('a colonnade.yaml without "release" or "image"');
  if (!IS_BUNDLED)
    throw new ColonnadeError(
      'misconfigured',
      'the sources cannot install themselves: use "npx . deploy" in a checkout with all its packages',
    );
  const hash = createHash('sha256');
  for (const file of listPackageFilesWithoutDocs())
    hash.update(`${file}\n`).update(readFileSync(path.join(PACKAGE_ROOT, file)));
  return hash.digest('hex');
}

function readArchiveFile(archive: string, file: string): string | undefined {
  try {
    return runProgramOrThrowSync('tar', ['-xzOf', archive, `colonnade/${file}`], { isQuiet: true });
  } catch {
    return undefined;
  }
}

function readArchiveVersion(archive: string): string {
  const manifest = readArchiveFile(archive, 'package.json');
  if (manifest !== undefined) return JSON.parse(manifest).version;
  throw createInvalidReleaseError(archive);
}

function createInvalidReleaseError(archive: string): ColonnadeError {
  return new ColonnadeError(
    'misconfigured',
    `release: ${archive} is missing, damaged, or not from "npm run release"`,
  );
}

export async function listHostsWithoutRelease(
  site: Installation,
  { folder }: ReleaseLocation,
): Promise<string[]> {
  if (site.config.image !== undefined) return [];
  const outputs = await Promise.all(
    filterReachable(site, site.hosts).map((host) =>
      runOnHost(site, host, `[ -d ${folder} ] || echo ${host}`),
    ),
  );
  return outputs.filter((host) => host !== '');
}

/** Returns a script that writes the host's `colonnade` command. */
export function buildInstallCliLauncherScript(
  site: Installation,
  host: string,
  { folder }: ReleaseLocation,
): string {
  const command = `#!/bin/sh
export COLONNADE_AUDIT_LOG="\${COLONNADE_AUDIT_LOG:-${STATE_ROOT}/audit-sink/audit.log}"
${renderHostPathExports(site, host, ['node'])}exec node ${folder}/${getBundlePath('colonnade')} "$@"`;
  return `mkdir -p ${CODE_ROOT}/bin
echo '${command}' >${CODE_ROOT}/bin/colonnade
chmod 755 ${CODE_ROOT}/bin/colonnade`;
}

/** Unpacks the release on each host alongside earlier ones. */
export async function uploadRelease(site: Installation, release: ReleaseLocation): Promise<void> {
  const hosts = await listHostsWithoutRelease(site, release);
  if (hosts.length === 0) return;
  await using staging = await createTempDir();
  const { folder, archive = path.join(staging.dir, `colonnade-${site.version}.tar.gz`) } = release;
  if (release.archive === undefined) packRelease(archive, staging.dir);
  const script = `rm -rf ${folder}.partial; mkdir -p ${folder}.partial
tar -xzf - -C ${folder}.partial --strip-components=1 --no-same-owner
sync -f ${folder}.partial; mv ${folder}.partial ${folder}`;
  const upload = (host: string) => {
    site.print(`${host}: unpacking ${path.basename(archive)}`);
    return runOnHost(site, host, script, createReadStream(archive));
  };
  await Promise.all(hosts.map(upload));
}
