// A nats-server may not be able to load the snapshots of a later one, and its error then looks like damage.
import { open, readFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { compareVersions } from '@colonnade/contracts/versions';
import { readImageVersion } from '../hosts/installed-images.ts';
import { getImageOnHost, type Installation, listInstances } from '../installation.ts';
import { SERVER_PROGRAMS } from '../parts.ts';
import { isDefaultProduct, parseImage } from '../server-versions.ts';
import { getPinnedVersion } from '../shipped/pins.ts';
import { isVersionAtLeast } from '../text.ts';

/** The marker of this format comes first in the compressed data, where there is nothing yet to abbreviate it with. */
const ARCHIVE_FORMAT = { marker: 'NATSARC1', since: '2.15' };
const HEAD_BYTES = 64;

/** Both are versions such as `2.15`, because patch releases share a format. */
export type NatsRequirement = {
  /** No earlier server can read the snapshots' format. */
  format: string;
  /** The server that wrote them, or `format` if that wasn't recorded. */
  writer: string;
};

/** Skips the files that it can't read, because the checksums and the loading report those. */
export async function readNatsRequirement(dir: string, streams: readonly string[]): Promise<NatsRequirement> {
  let format: string = SERVER_PROGRAMS.nats.minVersion;
  const writers: string[] = [];
  for (const name of streams) {
    const file = path.join(dir, name);
    if (await hasArchiveFormat(`${file}.snapshot`).catch(() => false)) format = ARCHIVE_FORMAT.since;
    const recorded = await readFile(`${file}.json`, 'utf8')
      .then((text) => JSON.parse(text).server_version)
      .catch(() => '');
    writers.push(...(/^\d+\.\d+/u.exec(recorded) ?? []));
  }
  return { format, writer: [format, ...writers].sort(compareVersions).at(-1) ?? format };
}

async function hasArchiveFormat(snapshot: string): Promise<boolean> {
  await using file = await open(snapshot);
  const { buffer } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
  return buffer.includes(ARCHIVE_FORMAT.marker);
}

/**
 * Checks the images and the shipped programs. The preflight checks have already replaced a host's own server if it is
 * older than `minNatsVersion`. `assertPulledNatsCanLoad` checks the images whose tag doesn't tell.
 * @throws ColonnadeError `misconfigured`
 */
export function assertNatsCanLoad(site: Installation, minVersion: string): void {
  for (const { part, host } of listInstances(site, ['nats', 'exchange'])) {
    if (site.config.image) {
      const image = String(getImageOnHost(site, part, host));
      const version = findTaggedVersion(image);
      if (version !== undefined && !isVersionAtLeast(version, minVersion))
        throw createRefusal(minVersion, `${part} would run ${image}. Set images.${part} in colonnade.yaml`);
    }
    const pin = site.facts.get(host)?.shipped?.find(({ name }) => name === 'nats-server');
    const shipped = pin && (pin.keptVersion ?? getPinnedVersion(pin));
    if (shipped !== undefined && !isVersionAtLeast(shipped, minVersion))
      throw createRefusal(
        minVersion,
        `${host} would run ${shipped}, which "deploy" supplies. Use a later CLI, or a new host with its own nats-server`,
      );
  }
}

/**
 * Asks the images whose tag doesn't show their version, such as `latest`. Call it once the hosts have them.
 * @throws ColonnadeError `misconfigured`
 */
export async function assertPulledNatsCanLoad(site: Installation, minVersion: string): Promise<void> {
  if (!site.config.image) return;
  for (const { part, host } of listInstances(site, ['nats', 'exchange'])) {
    const image = String(getImageOnHost(site, part, host));
    const version = findTaggedVersion(image) ?? (await readImageVersion(site, host, 'nats', image));
    if (version !== undefined && !isVersionAtLeast(version, minVersion))
      throw createRefusal(
        minVersion,
        `${image} on ${host} is ${version}. Pull a later one there, or set images.${part} in colonnade.yaml`,
      );
  }
}

function findTaggedVersion(image: string): string | undefined {
  const { version } = parseImage(image);
  return isDefaultProduct('nats', image) && version.includes('.') ? version : undefined;
}

const createRefusal = (minVersion: string, reason: string) =>
  new ColonnadeError(
    'misconfigured',
    `nothing was changed: this backup needs nats-server ${minVersion} or later, but ${reason}`,
  );
