// Gives a Compose host the images that it lacks.
import { ColonnadeError, shellQuote } from '@colonnade/contracts';
import { getImage, type Installation, listPartsOnHost } from '../installation.ts';
import { isService } from '../parts.ts';
import { getErrorMessage } from '../text.ts';
import { runOnHost } from './shell.ts';

/** Running containers come first, so that a host keeps what it runs. Docker lists the images from new to old. */
const LIST_IMAGES_SCRIPT = `docker ps --filter label=com.docker.compose.project=colonnade --format '{{.Image}}'
docker image ls --format '{{.Repository}}:{{.Tag}}'`;

/** Turns `redis:7.4.12` into `redis:7.4`. A server's data stays readable within such a series. */
const stripPatchVersion = (image: string): string => image.replace(/(?<=:\d+\.\d+)\.\d+$/u, '');

/**
 * If a server's default image cannot be pulled, the host keeps another patch release of it, which `site.facts` records.
 * @throws ColonnadeError `misconfigured`
 */
export async function pullImages(site: Installation, host: string): Promise<void> {
  for (const [image, parts] of Map.groupBy(listPartsOnHost(site, host), (part) =>
    String(getImage(site, part)),
  )) {
    try {
      await runOnHost(
        site,
        host,
        `docker image inspect ${shellQuote(image)} >/dev/null 2>&1 || docker pull --quiet ${shellQuote(image)}`,
      );
    } catch (error) {
      const problem = `the image ${image} is missing on ${getErrorMessage(error)}`;
      const fix = 'Push the image to a registry that the hosts can reach, or load it on each host';
      const isDefault = parts.every((part) => !isService(part) && site.config.images[part] === undefined);
      const localImages = isDefault ? await runOnHost(site, host, LIST_IMAGES_SCRIPT).catch(() => '') : '';
      const fallbackImage = localImages
        .split('\n')
        .find(
          (candidate) => candidate !== image && stripPatchVersion(candidate) === stripPatchVersion(image),
        );
      const facts = site.facts.get(host);
      if (fallbackImage === undefined || facts === undefined)
        throw new ColonnadeError('misconfigured', `nothing was changed: ${problem}. ${fix}`);
      site.facts.set(host, { ...facts, fallbackImages: { ...facts.fallbackImages, [image]: fallbackImage } });
      site.print(
        `warning: ${problem}. ${host} keeps ${fallbackImage}, which may lack security fixes. ${fix}, and apply again`,
      );
    }
  }
}
