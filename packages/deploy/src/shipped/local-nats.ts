// Finds the nats-server that a drill runs on this machine.
import { existsSync, globSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { compareVersions } from '@colonnade/contracts/versions';
import { findOnPath } from '@colonnade/embedded/servers';
import { runProgramSync } from '@colonnade/service-kit/subprocess';
import type { NatsRequirement } from '../backup/nats-version.ts';
import { hasChecksum, hashAndVerify } from '../checksums.ts';
import type { Installation } from '../installation.ts';
import { readOutput, startTar } from '../program.ts';
import { isVersionAtLeast } from '../text.ts';
import { getCacheDir } from './build.ts';
import {
  ARCHITECTURES,
  getPinnedVersion,
  getProgramFolder,
  getRuntimeArchiveName,
  SHIPPED_PROGRAMS_ROOT,
} from './pins.ts';

/** Returns the program's path, after unpacking it into `dir` if necessary. */
type GetProgram = (dir: string) => Promise<string>;
type Candidate = { source: string; version: string; getProgram: GetProgram };

const ANY_VERSION: NatsRequirement = { format: '0', writer: '0' };
const MANUAL_HINT = 'See docs/operate/backup.md#test-a-backup';

/**
 * Prefers a host's shipped programs, the tools cache and the runtime archive to the PATH. A server that is older than
 * the backup's is the last resort, and only if it knows the format.
 * @throws ColonnadeError `misconfigured`
 */
export function findLocalNatsServer(
  site: Installation,
  { format, writer } = ANY_VERSION,
  env = process.env,
  shippedRoot = SHIPPED_PROGRAMS_ROOT,
): GetProgram {
  const shipped = globSync(`${shippedRoot}/nats-server-*/bin/nats-server`).sort(compareVersions).reverse();
  const pinned = findPinnedServer(site, env);
  const candidates = [
    ...shipped.map((file) => toCandidate(file, /-([\d.]+)\/bin\/nats-server$/u.exec(file)?.[1])),
    ...(pinned.candidate ? [pinned.candidate] : []),
    ...findOnPath('nats-server', env).map((file) => toCandidate(file, readVersion(file))),
  ];
  const find = (minVersion: string) =>
    candidates.find(({ version }) => isVersionAtLeast(version, minVersion));
  const chosen = find(writer) ?? find(format);
  if (chosen) return chosen.getProgram;
  const found = candidates.map(({ source, version }) => `${source} is ${version}`).join(', and ');
  const problem = found
    ? `this backup needs nats-server ${writer} or later, but ${found}: install a later one`
    : 'nats-server is not on the PATH of this machine: install the version that the installation runs';
  throw new ColonnadeError('misconfigured', `${problem}${pinned.advice ?? ''}. ${MANUAL_HINT}`);
}

const toCandidate = (file: string, version = '0'): Candidate => ({
  source: file,
  version,
  getProgram: () => Promise.resolve(file),
});

const readVersion = (file: string): string | undefined =>
  /\d+\.\d+[\d.]*/u.exec(String(runProgramSync(file, ['--version'], {}).stdout))?.[0];

/** Looks for this release's version. `advice` says how to get it. */
function findPinnedServer(
  site: Installation,
  env: NodeJS.ProcessEnv,
): { candidate?: Candidate; advice?: string } {
  const arch = ARCHITECTURES.find((name) => process.platform === 'linux' && name === process.arch);
  if (arch === undefined) return {};
  const pin = { name: 'nats-server', arch } as const;
  const version = getPinnedVersion(pin);
  const member = `${getProgramFolder(pin)}/bin/nats-server`;
  const compiled = path.join(getCacheDir(pin, env), member);
  if (existsSync(compiled)) return { candidate: toCandidate(compiled, version) };
  const archiveDir = path.resolve(site.dir, path.dirname(site.config.release ?? ''));
  const archive = path.join(archiveDir, getRuntimeArchiveName(site.version, arch));
  if (!existsSync(archive))
    return { advice: `, or put ${path.basename(archive)} and SHA256SUMS in ${archiveDir}` };
  if (!hasChecksum(archive))
    return {
      advice: `. ${archive} has one, but cannot be verified: put the SHA256SUMS of its release next to it`,
    };
  const getProgram = async (dir: string) => {
    await hashAndVerify(archive, site.print);
    await readOutput(startTar(site, '-xzf', archive, '--no-same-owner', '-C', dir, member));
    return path.join(dir, member);
  };
  return { candidate: { source: `the one in ${archive}`, version, getProgram } };
}
