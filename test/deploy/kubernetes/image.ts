// Builds Colonnade's image in two layers, so that a change to the sources costs only seconds. Podman builds the
// Dockerfile once around an empty release, and the real release is added on top.
import { hash } from 'node:crypto';
import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { getToolsCacheDir, installOnce, runCommand } from '@colonnade/embedded/servers';
import type { OciImage } from '@colonnade/test-support/kubeadm/oci';
import { tempDir } from '@colonnade/test-support/temp';
import { buildBaseImages, runWithPodman } from '../container-images.ts';
import { IMAGE_ENV } from './stand-in-images.ts';

const BUILD_WITHOUT_RELEASE_SCRIPT = `podman load --input "$BASES/bases.tar"
mkdir -p context/scripts
echo "require('node:fs').mkdirSync(process.argv[3])" >context/scripts/release.ts
cp "$DOCKERFILE" context
build --tag colonnade context
podman image inspect --format '{{json .Config}}' colonnade >"$OUT/config.json"
cp -a "$(podman image mount colonnade)" "$OUT/root"`;

const DIGEST_SCRIPT = 'tar --create --sort=name --mtime=@0 . | openssl sha256 -r';

export type ImageBuild = Omit<OciImage, 'names'> & {
  /** The image's name, whose tag depends only on its contents. */
  name: string;
  /** The unpacked release, with the CLI and the Salt module. */
  release: string;
};

/** Builds the image of a checkout. Its top layer goes into `dir`, next to any files that extend the image. */
export async function buildColonnadeImage(checkout: string, dir: string): Promise<ImageBuild> {
  const base = await buildWithoutRelease(path.join(checkout, 'Dockerfile'));
  const config = { Env: IMAGE_ENV, ...JSON.parse(await readFile(path.join(base, 'config.json'), 'utf8')) };
  const release = path.join(dir, config.WorkingDir);
  await mkdir(path.dirname(release), { recursive: true });
  await runCommand(process.execPath, ['scripts/release.ts', '--folder', release], { cwd: checkout });
  const tag = hash('sha256', base + (await runCommand('sh', ['-c', DIGEST_SCRIPT], { cwd: dir }))).slice(
    0,
    12,
  );
  return { name: `colonnade:build-${tag}`, release, layers: [path.join(base, 'root'), dir], config };
}

async function buildWithoutRelease(dockerfile: string): Promise<string> {
  const bases = await buildBaseImages();
  const key = hash(
    'sha256',
    BUILD_WITHOUT_RELEASE_SCRIPT + bases + (await readFile(dockerfile, 'utf8')),
  ).slice(0, 16);
  const dir = path.join(getToolsCacheDir(process.env), `image-root-${key}`);
  await installOnce(dir, async (partialDir) => {
    console.error('colonnade: building the Dockerfile ...');
    await using workDir = await tempDir('build');
    await runWithPodman(BUILD_WITHOUT_RELEASE_SCRIPT, workDir.path, {
      BASES: bases,
      DOCKERFILE: dockerfile,
      OUT: partialDir,
    });
  });
  return dir;
}
