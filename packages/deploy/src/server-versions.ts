// Compares the servers' images with this release's defaults, so that an upgrade never downgrades a server.
import type { Installation } from './installation.ts';
import { isService, type Part, SERVER_PROGRAMS, type ServerPart } from './parts.ts';
import { isVersionAtLeast } from './text.ts';

/** The servers among `parts` for which colonnade.yaml names no image. */
export const listDefaultImageParts = ({ config }: Installation, parts: readonly Part[]): ServerPart[] =>
  parts.flatMap((part) => (isService(part) || config.images[part] !== undefined ? [] : part));

/** Turns `mirror.example:5000/redis:7.4-alpine` into `redis` and `7.4`. A tag without a number gives an empty version. */
export function parseImage(image: string): { product: string; version: string } {
  const [product = '', tag = ''] = image.replace(/@.*/u, '').replace(/.*\//u, '').split(':');
  return { product, version: /^\d+(?:\.\d+)*(?=-|$)/u.exec(tag)?.[0] ?? '' };
}

/** The versions of another product, such as Valkey, cannot be compared with the default's. */
export const isDefaultProduct = (part: ServerPart, image: string): boolean =>
  parseImage(image).product === parseImage(SERVER_PROGRAMS[part].image).product;

export const isNewerThanDefault = (part: ServerPart, version: string): boolean =>
  !isVersionAtLeast(parseImage(SERVER_PROGRAMS[part].image).version, version);

export const describeKeptVersion = (part: ServerPart, version: string, image: string): string =>
  `${part} stays at ${version} (${image}), which is newer than the default, ${SERVER_PROGRAMS[part].image}. To change it, set images.${part} in colonnade.yaml`;
