// Builds the servers' images under their official names, because the tests use no container registry.
import { hash } from 'node:crypto';
import path from 'node:path';
import { findNatsServer, getToolsCacheDir, installOnce } from '@colonnade/embedded/servers';
import { installFromConda } from '@colonnade/test-support/conda';
import { LAYERS_SCRIPT, prepareControlPlane } from '@colonnade/test-support/kubeadm/images';
import { writeOciLayout } from '@colonnade/test-support/kubeadm/oci';
import type { NodePrograms } from '@colonnade/test-support/kubeadm/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { SERVER_PROGRAMS } from '../../../packages/deploy/src/parts.ts';
import { buildBaseImages, runWithPodman } from '../container-images.ts';

/** Each image gets only programs that the official one has too. */
const BUILD_LAYERS_SCRIPT = `podman load --input "$BASES/bases.tar"
cp -a "$(podman image mount debian:bookworm-slim)" debian
install -D "$NATS" nats/usr/local/bin/nats-server

from_conda() {
  install -D -t "$1/usr/local/bin" "$2/$3"
  for library in $(ldd "$2/$3" | grep -o "$2/[^ ]*"); do install -D -t "$1/usr/local/lib" "$library"; done
}
from_conda redis "$REDIS" redis-server
from_conda redis "$REDIS" redis-cli
from_conda mongodb "$MONGODB" mongod
from_conda mongodb "$MONGODB" openssl

podman load --input "$BASES/servers.tar"
servers=$(podman image mount localhost/servers:test)
install -D -t proxy/usr/local/sbin "$servers/usr/sbin/haproxy"
mount --bind /dev "$servers/dev"
for library in $(chroot "$servers" ldd /usr/sbin/haproxy | sed -n 's|.*=> \\([^ ]*\\).*|\\1|p'); do
  install -D "$servers$library" "proxy/usr$library"
done`;

const IMAGES = [
  { name: SERVER_PROGRAMS.nats.image, layers: ['base', 'nats'] },
  { name: SERVER_PROGRAMS.redis.image, layers: ['debian', 'redis'] },
  { name: SERVER_PROGRAMS.mongodb.image, layers: ['debian', 'mongodb'] },
  { name: SERVER_PROGRAMS.proxy.image, layers: ['debian', 'proxy'] },
];

export const IMAGE_ENV = ['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'];

/** Returns the name by which containerd knows an image that names no registry. */
export const toFullImageName = (image: string): string => `docker.io/library/${image}`;

/** Builds the images of the servers and the control plane once, and returns their folder in the tools cache. */
export async function buildStandInImages(programs: NodePrograms): Promise<string> {
  const sources = {
    BASES: await buildBaseImages(),
    NATS: (await findNatsServer({ report: console.error })).path,
    REDIS: await installFromConda('redis'),
    MONGODB: await installFromConda('mongodb7'),
  };
  const recipe = [BUILD_LAYERS_SCRIPT, LAYERS_SCRIPT, IMAGES, sources, programs];
  const key = hash('sha256', JSON.stringify(recipe)).slice(0, 16);
  const dir = path.join(getToolsCacheDir(process.env), `cluster-images-${key}`);
  await installOnce(dir, async (partialDir) => {
    console.error("colonnade: building the cluster's images ...");
    await using workDir = await tempDir('stand-ins');
    await runWithPodman(BUILD_LAYERS_SCRIPT, workDir.path, sources);
    const servers = IMAGES.map(({ name, layers }) => ({
      names: [toFullImageName(name)],
      layers: layers.map((layer) => path.join(workDir.path, layer)),
      config: { Env: IMAGE_ENV },
    }));
    await writeOciLayout(partialDir, [await prepareControlPlane(workDir.path, programs), ...servers]);
  });
  return dir;
}
