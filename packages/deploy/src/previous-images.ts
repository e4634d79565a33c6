// `deploy files` cannot see what runs, so it goes by the files that it wrote last time.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { compareVersions } from '@colonnade/contracts/versions';
import { GATEWAY_NAME, listGatewayEndpoints } from './config/gateway.ts';
import { type Installation, listHostsRunningPart } from './installation.ts';
import { PARTS, SERVER_PROGRAMS, type ServerPart } from './parts.ts';
import { COMPOSE_FILE, findComposeImage } from './runtimes/compose.ts';
import { GITOPS_DIR } from './runtimes/kubernetes/files.ts';
import {
  describeKeptVersion,
  isDefaultProduct,
  isNewerThanDefault,
  listDefaultImageParts,
  parseImage,
} from './server-versions.ts';

/**
 * Returns the installation with each image from the files in `dir` that is newer than its default. The notes name those
 * images, and every default that the files did not have yet.
 */
export function keepNewerPreviousImages(
  site: Installation,
  dir: string,
): { site: Installation; notes: string[] } {
  if (site.config.image === undefined) return { site, notes: [] };
  const images = { ...site.config.images };
  const notes: string[] = [];
  const newDefaults = new Set<string>();
  const parts = PARTS.filter(
    (part) =>
      listHostsRunningPart(site, part).length > 0 ||
      (part === 'proxy' && listGatewayEndpoints(site).length > 0),
  );
  for (const part of listDefaultImageParts(site, parts)) {
    const newest = readPreviousImages(site, dir, part)
      .filter((image) => isDefaultProduct(part, image))
      .map((image) => ({ image, ...parseImage(image) }))
      .sort((a, b) => compareVersions(a.version, b.version))
      .at(-1);
    if (newest !== undefined && isNewerThanDefault(part, newest.version)) {
      images[part] = newest.image;
      notes.push(describeKeptVersion(part, newest.version, newest.image));
    } else if (newest?.image !== SERVER_PROGRAMS[part].image) newDefaults.add(SERVER_PROGRAMS[part].image);
  }
  if (newDefaults.size > 0)
    notes.push(
      `These files use ${[...newDefaults].join(', ')}. If a server already runs a newer version, name it under "images" in colonnade.yaml and write the files again, or applying them will downgrade it. See docs/operate/upgrade.md#server-versions`,
    );
  return { site: { ...site, config: { ...site.config, images } }, notes };
}

function readPreviousImages({ config, hosts }: Installation, dir: string, part: ServerPart): string[] {
  const read = (...names: string[]) => {
    const file = path.join(dir, ...names);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  };
  if (config.kubernetes === undefined)
    return hosts.flatMap((host) => findComposeImage(read(host, COMPOSE_FILE), part) ?? []);
  const name = `${part === 'proxy' ? GATEWAY_NAME : part}.yaml`;
  // A clone has only the first file, and an operator may have kept only the second.
  return (read(GITOPS_DIR, name) || read(name)).match(/(?<=^[ -]+image: ["']?)[^\s"']+/gmu) ?? [];
}
