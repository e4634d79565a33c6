import { execFileSync } from 'node:child_process';
import { createReadStream } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { hashFile } from '../hash-file.ts';
import type { Installation } from '../installation.ts';
import { runOn } from './shell.ts';

/** `folder` is where the code is on a host. With containers there is no archive. */
export type Release = { archive?: string; folder: string };

/** The release that the description names. @throws ColonnadeError `misconfigured` if it is none, or of another version */
export async function readRelease({ description, dir, version }: Installation): Promise<Release> {
  if (description.release === undefined) return { folder: '/opt/colonnade' };
  const archive = path.resolve(dir, description.release);
  const found = versionOf(archive);
  if (found !== version) {
    throw new ColonnadeError(
      'misconfigured',
      `${archive} has version ${found}, and this command ${version}: use the command of version ${found}`,
    );
  }
  return { archive, folder: `/opt/colonnade/${version}-${(await hashFile(archive)).slice(0, 12)}` };
}

function versionOf(archive: string): string {
  try {
    return JSON.parse(
      execFileSync('tar', ['-xzOf', archive, 'colonnade/package.json'], { encoding: 'utf8', stdio: 'pipe' }),
    ).version;
  } catch {
    throw new ColonnadeError(
      'misconfigured',
      `release: ${archive} is missing, damaged, or not from "npm run release"`,
    );
  }
}

/** Unpacks the release on a host, beside earlier ones, and makes its `colonnade` the command there. */
export async function uploadRelease(
  site: Installation,
  host: string,
  { archive, folder }: Release,
): Promise<void> {
  if (archive === undefined || (await runOn(site, host, `[ ! -d ${folder} ] || echo there`))) return;
  site.say(`${host}: unpacking ${path.basename(archive)}`);
  const script = `rm -rf ${folder}.partial; mkdir -p ${folder}.partial /opt/colonnade/bin
tar -xzf - -C ${folder}.partial --strip-components=1 --no-same-owner
sync -f ${folder}.partial; mv ${folder}.partial ${folder}
printf '#!/bin/sh\\nexec node ${folder}/packages/cli/src/main.ts "$@"\\n' >/opt/colonnade/bin/colonnade
chmod 755 /opt/colonnade/bin/colonnade`;
  await runOn(site, host, script, createReadStream(archive));
}
