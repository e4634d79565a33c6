// Finds the nats-server that a drill runs on this machine.
import { existsSync, globSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { compareVersions } from '@colonnade/contracts/versions';
import { findOnPath } from '@colonnade/embedded/servers';
import { hasChecksum, hashAndVerify } from '../checksums.ts';
import type { Installation } from '../installation.ts';
import { readOutput, startTar } from '../program.ts';
import { getCacheDir } from './build.ts';
import { ARCHITECTURES, getProgramFolder, getRuntimeArchiveName, SHIPPED_PROGRAMS_ROOT } from './pins.ts';

/**
 * Looks on the PATH, among a host's shipped programs, in the tools cache and in the runtime archive.
 * @returns a function that returns the program's path, after unpacking it into `dir` if necessary
 * @throws ColonnadeError `misconfigured`
 */
export function findLocalNatsServer(
  site: Installation,
  env = process.env,
  shippedRoot = SHIPPED_PROGRAMS_ROOT,
): (dir: string) => Promise<string> {
  const shipped = globSync(`${shippedRoot}/nats-server-*/bin/nats-server`).sort(compareVersions);
  const installed = findOnPath('nats-server', env)[0] ?? shipped.at(-1);
  if (installed !== undefined) return () => Promise.resolve(installed);
  const arch = ARCHITECTURES.find((name) => process.platform === 'linux' && name === process.arch);
  if (arch === undefined) throw createMissingError('');
  const pin = { name: 'nats-server', arch } as const;
  const member = `${getProgramFolder(pin)}/bin/nats-server`;
  const compiled = path.join(getCacheDir(pin, env), member);
  if (existsSync(compiled)) return () => Promise.resolve(compiled);
  const archiveDir = path.resolve(site.dir, path.dirname(site.config.release ?? ''));
  const archive = path.join(archiveDir, getRuntimeArchiveName(site.version, arch));
  if (!existsSync(archive))
    throw createMissingError(`, or put ${path.basename(archive)} and SHA256SUMS in ${archiveDir}`);
  if (!hasChecksum(archive))
    throw new ColonnadeError(
      'misconfigured',
      `the drill needs nats-server from ${archive}, which cannot be verified: put the SHA256SUMS of its release next to it`,
    );
  return async (dir) => {
    await hashAndVerify(archive, site.print);
    await readOutput(startTar(site, '-xzf', archive, '--no-same-owner', '-C', dir, member));
    return path.join(dir, member);
  };
}

const createMissingError = (alternative: string) =>
  new ColonnadeError(
    'misconfigured',
    `nats-server is not on the PATH of this machine: install the version that the installation runs${alternative}. See docs/operate/backup.md#test-a-backup`,
  );
