// Gives a Compose host the images that it lacks.
import { ColonnadeError, shellQuote } from '@colonnade/contracts';
import { listBackupHosts } from '../backup/hosts.ts';
import { getImageOnHost, type Installation, listPartsOnHost } from '../installation.ts';
import { isService } from '../parts.ts';
import { parseImage } from '../server-versions.ts';
import { getErrorMessage, isVersionAtLeast } from '../text.ts';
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
  const needed = new Set(listPartsOnHost(site, host));
  // The backup's drill starts a server of its own.
  if (listBackupHosts(site).includes(host)) needed.add('nats');
  for (const [image, parts] of Map.groupBy(needed, (part) => String(getImageOnHost(site, part, host)))) {
    try {
      await runOnHost(
        site,
        host,
        `docker image inspect ${shellQuote(image)} >/dev/null 2>&1 || docker pull --quiet ${shellQuote(image)}`,
      );
    } catch (error) {
      const problem = `the image ${image} is missing on ${getErrorMessage(error)}`;
      const fix = 'Push the image to a registry that the hosts can reach, or load it on each host';
      const facts = site.facts.get(host);
      const isDefault = parts.every(
        (part) =>
          !isService(part) &&
          site.config.images[part] === undefined &&
          facts?.keptImages?.[part] === undefined,
      );
      const localImages = isDefault ? await runOnHost(site, host, LIST_IMAGES_SCRIPT).catch(() => '') : '';
      const candidates = localImages
        .split('\n')
        .filter(
          (candidate) => candidate !== image && stripPatchVersion(candidate) === stripPatchVersion(image),
        );
      const fallbacks = parts.map(
        (part) => [part, chooseFallback(candidates, facts?.installedImages?.[part])] as const,
      );
      const fallbackImages = new Set(fallbacks.map(([, fallback]) => fallback));
      if (fallbackImages.has(undefined) || facts === undefined)
        throw new ColonnadeError('misconfigured', `nothing was changed: ${problem}. ${fix}`);
      site.facts.set(host, {
        ...facts,
        keptImages: { ...facts.keptImages, ...Object.fromEntries(fallbacks) },
      });
      site.print(
        `warning: ${problem}. ${host} keeps ${[...fallbackImages].join(' and ')}, which may lack security fixes. ${fix}, and apply again`,
      );
    }
  }
}

/** Prefers the server's own image, and never picks a lower tag. */
function chooseFallback(candidates: readonly string[], installed: string | undefined): string | undefined {
  if (installed === undefined || candidates.length === 0) return candidates[0];
  if (candidates.includes(installed) || installed.startsWith('sha256:')) return installed;
  return candidates.find((image) =>
    isVersionAtLeast(parseImage(image).version, parseImage(installed).version),
  );
}
