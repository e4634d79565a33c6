// Builds images without a container registry. The base images are stand-ins, made from Debian's packages.
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { getToolsCacheDir, installOnce, runCommand } from '@colonnade/embedded/servers';
import { installFromConda } from '@colonnade/test-support/conda';
import { tempDir } from '@colonnade/test-support/temp';
import { packShippedPrograms } from '../../packages/deploy/src/shipped/build.ts';
import {
  type Architecture,
  getProgramFolder,
  SHIPPED_PROGRAMS,
} from '../../packages/deploy/src/shipped/pins.ts';
import { resolveMirrorUrl } from '../newcomer/mirror-url.ts';
import { unpackContainerTools } from './container-tools.ts';
import { checkout } from './operator.ts';

export const IMAGES = { colonnade: 'localhost/colonnade:test', servers: 'localhost/servers:test' };

const TRUSTED_CAS = '/etc/ssl/certs/ca-certificates.crt';
const PINS = SHIPPED_PROGRAMS.map((name) => ({ name, arch: process.arch as Architecture }));

/**
 * Podman keeps locks and caches in fixed places, so those are hidden. Build steps run in a chroot, which needs neither
 * a cgroup nor a network of its own.
 */
const PRELUDE = `for dir in /dev/shm /var/lib/containers; do mkdir -p $dir; mount -t tmpfs tmpfs $dir; done
# Podman restarts itself without LD_LIBRARY_PATH.
mount -t overlay -o "lowerdir=/usr/lib:$TOOLS/root/usr/lib" overlay /usr/lib
umask 022
mkdir -p .config/containers
echo '{"default": [{"type": "insecureAcceptAnything"}]}' >.config/containers/policy.json
printf '[engine]\\nconmon_path = ["%s"]\\n[containers]\\ndefault_ulimits = []\\n' "$TOOLS/root/usr/bin/conmon" >containers.conf
export CONTAINERS_CONF=$PWD/containers.conf TMPDIR=$PWD
podman() {
  HOME=$PWD "$TOOLS/bin/podman" --root "$PWD/store" --runroot /dev/shm/run --tmpdir /dev/shm/tmp \\
    --storage-driver overlay --events-backend none --cgroup-manager cgroupfs \\
    --runtime "$TOOLS/root/usr/sbin/runc" --network-config-dir /dev/shm/networks "$@"
}
build() { podman build --isolation chroot --network host --pull=never --format docker "$@"; }`;

const BUILD_BASES_SCRIPT = `DEBOOTSTRAP_DIR=$TOOLS/root/usr/share/debootstrap "$TOOLS/root/usr/sbin/debootstrap" \\
  --variant=minbase bookworm debian "$MIRROR"
rm -r debian/var/cache/apt/archives/*.deb debian/var/lib/apt/lists/*
install -D -m 644 ${TRUSTED_CAS} debian${TRUSTED_CAS}
apt-config dump Acquire | sed -nE '/^Acquire::(http|Check)/p' >debian/etc/apt/apt.conf.d/machine
printf '#!/bin/sh\\nexit 101\\n' >debian/usr/sbin/policy-rc.d; chmod +x debian/usr/sbin/policy-rc.d
tar -c -C debian . | podman import - debian:bookworm-slim

mkdir node servers
tar -xzf runtime.tar.gz
npm install --global --prefix node npm@11
cp node-*/bin/node node/bin
cat >node/Dockerfile <<END
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1
COPY . /usr/local
ENV NODE_EXTRA_CA_CERTS=${TRUSTED_CAS} NPM_CONFIG_REGISTRY=$REGISTRY
END
build --tag node:26-bookworm-slim node
install -D -t kubectl/bin "$KUBECTL/kubectl"
tar -c -C kubectl . | podman import - "$KUBECTL_IMAGE"
podman save --multi-image-archive --output "$OUT/bases.tar" debian:bookworm-slim node:26-bookworm-slim "$KUBECTL_IMAGE"

cp nats-server-*/bin/nats-server servers
cat >servers/Dockerfile <<END
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends redis-server haproxy
COPY nats-server /usr/local/bin
END
build --tag ${IMAGES.servers} servers
podman save --output "$OUT/servers.tar" ${IMAGES.servers}`;

const BUILD_COLONNADE_SCRIPT = `podman load --input "$BASES/bases.tar"
build --tag ${IMAGES.colonnade} "$CHECKOUT"
podman save --output "$OUT/colonnade.tar" ${IMAGES.colonnade}`;

/** Runs a script in namespaces of its own, so that no mount or process outlives it. */
export async function runWithPodman(
  script: string,
  cwd: string,
  variables: Record<string, string>,
): Promise<void> {
  const env = { ...process.env, ...variables, TOOLS: await unpackContainerTools() };
  const namespaces = ['--mount', '--ipc', '--pid', '--fork', '--kill-child', '--mount-proc'];
  await runCommand('unshare', [...namespaces, 'sh', '-ec', `${PRELUDE}\n${script}`], { cwd, env });
}

/** Returns the addresses from which this machine gets Debian's packages and npm's. */
async function readPackageSources() {
  const query = ['indextargets', '--no-release-info', '--format', '$(RELEASE) $(COMPONENT) $(REPO_URI)'];
  const mirror = /^(?:bookworm|trixie|stable) main (\S+)/mu.exec(await runCommand('apt-get', query))?.[1];
  if (mirror === undefined) throw new Error("apt's sources include no Debian mirror");
  return {
    MIRROR: await resolveMirrorUrl(mirror),
    REGISTRY: (await runCommand('npm', ['config', 'get', 'registry'])).trim(),
  };
}

/** Builds the Dockerfile's base images and the servers' image once, and returns their folder in the tools cache. */
export async function buildBaseImages(): Promise<string> {
  const sources = {
    ...(await readPackageSources()),
    KUBECTL: await installFromConda('kubectl'),
    KUBECTL_IMAGE: String(
      /[\w.]+\/kubectl:\S+/u.exec(await readFile(path.join(checkout, 'Dockerfile'), 'utf8')),
    ),
  };
  const inputs = [
    BUILD_BASES_SCRIPT,
    sources,
    PINS.map(getProgramFolder),
    await readFile(TRUSTED_CAS, 'utf8'),
  ];
  const key = hash('sha256', JSON.stringify(inputs)).slice(0, 16);
  const dir = path.join(getToolsCacheDir(process.env), `base-images-${key}-${process.arch}`);
  await installOnce(dir, async (partialDir) => {
    console.error('colonnade: building the base images ...');
    await using workDir = await tempDir('bases');
    await packShippedPrograms(path.join(workDir.path, 'runtime.tar.gz'), PINS, console.error);
    await runWithPodman(BUILD_BASES_SCRIPT, workDir.path, { ...sources, OUT: partialDir });
  });
  return dir;
}

/**
 * Builds the checkout's Dockerfile into `dir`.
 * @returns the archives of `IMAGES`, for `docker load`
 */
export async function buildImages(dir: string): Promise<string[]> {
  const bases = await buildBaseImages();
  console.error('colonnade: building the Dockerfile ...');
  await using workDir = await tempDir('build');
  await runWithPodman(BUILD_COLONNADE_SCRIPT, workDir.path, { BASES: bases, CHECKOUT: checkout, OUT: dir });
  return [path.join(dir, 'colonnade.tar'), path.join(bases, 'servers.tar')];
}
