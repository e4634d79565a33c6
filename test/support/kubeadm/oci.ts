// Writes container images in the OCI layout, which containerd imports without a registry.
import { hash } from 'node:crypto';
import { mkdir, rename, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { runCommand } from '@colonnade/embedded/servers';

export type OciImage = {
  /** Full names, including the registry and the tag. */
  names: readonly string[];
  /** The folders that make up the root file system, lowest first. */
  layers: readonly string[];
  config: { Entrypoint?: readonly string[]; WorkingDir?: string; Env?: readonly string[] };
};

type Descriptor = { mediaType: string; digest: string; size: number };

const MEDIA_TYPE_PREFIX = 'application/vnd.oci.image';

/** Writes the images into a new folder. They share any layers that they have in common. */
export async function writeOciLayout(dir: string, images: readonly OciImage[]): Promise<void> {
  const blobs = path.join(dir, 'blobs/sha256');
  await mkdir(blobs, { recursive: true });
  const packed = new Map<string, Descriptor>();
  for (const folder of new Set(images.flatMap(({ layers }) => layers)))
    packed.set(folder, await packLayer(blobs, folder));
  const manifests: object[] = [];
  for (const image of images) {
    const layers = image.layers.flatMap((folder) => packed.get(folder) ?? []);
    const config = await writeJson(blobs, `${MEDIA_TYPE_PREFIX}.config.v1+json`, {
      os: 'linux',
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      config: { Env: ['PATH=/usr/local/bin:/usr/bin'], ...image.config },
      rootfs: { type: 'layers', diff_ids: layers.map(({ digest }) => digest) },
    });
    const manifest = await writeJson(blobs, `${MEDIA_TYPE_PREFIX}.manifest.v1+json`, {
      schemaVersion: 2,
      config,
      layers,
    });
    for (const name of image.names)
      manifests.push({ ...manifest, annotations: { 'io.containerd.image.name': name } });
  }
  await writeFile(path.join(dir, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests }));
  await writeFile(path.join(dir, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }));
}

async function packLayer(blobs: string, folder: string): Promise<Descriptor> {
  const draft = path.join(blobs, 'draft');
  await runCommand('tar', ['--create', '--file', draft, '--mode=a+rX', '--directory', folder, '.']);
  const sum = (await runCommand('openssl', ['sha256', '-r', draft])).slice(0, 64);
  const { size } = await stat(draft);
  await rename(draft, path.join(blobs, sum));
  return { mediaType: `${MEDIA_TYPE_PREFIX}.layer.v1.tar`, digest: `sha256:${sum}`, size };
}

async function writeJson(blobs: string, mediaType: string, value: object): Promise<Descriptor> {
  const bytes = Buffer.from(JSON.stringify(value));
  const sum = hash('sha256', bytes);
  await writeFile(path.join(blobs, sum), bytes);
  return { mediaType, digest: `sha256:${sum}`, size: bytes.length };
}
