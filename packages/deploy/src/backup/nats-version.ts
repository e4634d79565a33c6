// A nats-server may not be able to load the snapshots of a later one, and its error then looks like damage.
import { open, readFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { compareVersions } from '@colonnade/contracts/versions';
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
 * older than `minNatsVersion`. An image whose tag has no minor version can be judged only once it runs.
 * @throws ColonnadeError `misconfigured`
 */
export function assertNatsCanLoad(site: Installation, minVersion: string): void {
  for (const { part, host } of listInstances(site, ['nats', 'exchange'])) {
    const refuse = (reason: string) =>
      new ColonnadeError(
        'misconfigured',
        `nothing was changed: this backup needs nats-server ${minVersion} or later, but ${reason}`,
      );
    if (site.config.image) {
      const image = String(getImageOnHost(site, part, host));
      const { version } = parseImage(image);
      if (isDefaultProduct('nats', image) && version.includes('.') && !isVersionAtLeast(version, minVersion))
        throw refuse(`${part} would run ${image}. Set images.${part} in colonnade.yaml`);
    }
    const pin = site.facts.get(host)?.shipped?.find(({ name }) => name === 'nats-server');
    const shipped = pin && (pin.keptVersion ?? getPinnedVersion(pin));
    if (shipped !== undefined && !isVersionAtLeast(shipped, minVersion))
      throw refuse(
        `${host} would run ${shipped}, which "deploy" supplies. Use a later CLI, or a new host with its own nats-server`,
      );
  }
}
