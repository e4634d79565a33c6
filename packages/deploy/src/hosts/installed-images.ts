// Finds out which versions of the servers a Compose host has.
import { shellQuote } from '@colonnade/contracts';
import { type HostFacts, type Installation, listPartsOnHost } from '../installation.ts';
import { type Part, SERVER_PROGRAMS, type ServerPart } from '../parts.ts';
import { buildFindContainersScript, COMPOSE_FILE, findComposeImage } from '../runtimes/compose.ts';
import {
  describeKeptVersion,
  isDefaultProduct,
  isNewerThanDefault,
  listDefaultImageParts,
  parseImage,
} from '../server-versions.ts';
import { runOnHost } from './shell.ts';
import { getVersionFlag } from './survey.ts';

const EXACT_VERSION = /\d+\.\d+\.\d+/u;

/**
 * Reads the current image of each server that has no entry in `images`, and keeps it if it is newer than the default.
 * @throws ColonnadeError `unavailable`
 */
export async function inspectInstalledImages(
  site: Installation,
  host: string,
): Promise<Pick<HostFacts, 'installedImages' | 'keptImages'>> {
  if (site.config.image === undefined) return {};
  const composeText = await runOnHost(site, host, `[ ! -e ${COMPOSE_FILE} ] || cat ${COMPOSE_FILE}`);
  if (composeText === '') return {};
  const installedImages: Partial<Record<Part, string>> = {};
  const keptImages: Partial<Record<Part, string>> = {};
  for (const part of listDefaultImageParts(site, listPartsOnHost(site, host))) {
    const installed = await readInstalledImage(site, host, part, findComposeImage(composeText, part));
    if (installed === undefined) continue;
    const { image, version } = installed;
    installedImages[part] = image;
    if (version === undefined) {
      site.print(
        `warning: ${host}: could not read the version of ${image}, so ${part} will use ${SERVER_PROGRAMS[part].image}. If that is older, set images.${part} in colonnade.yaml`,
      );
    } else if (isNewerThanDefault(part, version)) {
      keptImages[part] = image;
      site.print(`${host}: ${describeKeptVersion(part, version, image)}`);
    }
  }
  return { installedImages, keptImages };
}

/** Trusts the container over the Compose file, which an interrupted `apply` may already have changed. */
async function readInstalledImage(
  site: Installation,
  host: string,
  part: ServerPart,
  composeImage: string | undefined,
): Promise<{ image: string; version: string | undefined } | undefined> {
  const inspect = `for id in $(${buildFindContainersScript(part)}); do docker inspect --format '{{.Config.Image}} {{.Image}}' $id; done`;
  const [name = composeImage, id] = (await runOnHost(site, host, inspect)).match(/\S+/gu) ?? [];
  if (name === undefined || !(name.startsWith('sha256:') || isDefaultProduct(part, name))) return undefined;
  const { version } = parseImage(name);
  if (EXACT_VERSION.test(version)) return { image: name, version };
  // A floating tag may have moved since the container was created, and then only the ID names its image.
  const taggedId = await runOnHost(
    site,
    host,
    `docker image inspect --format '{{.Id}}' ${shellQuote(name)} || true`,
  );
  const image = id === undefined || id === taggedId ? name : id;
  return { image, version: await readImageVersion(site, host, part, image) };
}

/** Asks the server in an image that the host already has. */
export async function readImageVersion(
  site: Installation,
  host: string,
  part: ServerPart,
  image: string,
): Promise<string | undefined> {
  const { program } = SERVER_PROGRAMS[part];
  const run = `docker run --rm --pull never --network none --read-only --cap-drop ALL --entrypoint ${program}`;
  const output = await runOnHost(
    site,
    host,
    `${run} ${shellQuote(image)} ${getVersionFlag(program)} || true`,
  );
  return /(?<=\bv=?|version )\d+\.\d+\.\d+/u.exec(output)?.[0];
}
