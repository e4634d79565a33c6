// Builds the images that the nodes run: one for the whole control plane, and Colonnade's.
import path from 'node:path';
import { runCommand } from '@colonnade/embedded/servers';
import manifest from '../../../package.json' with { type: 'json' };
import { buildImage } from '../image.ts';
import { tempDir } from '../temp.ts';
import { type OciImage, writeOciLayout } from './oci.ts';
import type { NodePrograms } from './programs.ts';

export const IMAGE_REPOSITORY = 'localhost/kubernetes';
/** The version of Kubernetes, which is also the tag of every control plane image. */
export const KUBERNETES_VERSION = 'v1.34.3';
/** The API server exits at once if its `--oidc-ca-file` holds a certificate with this name. */
export const FATAL_CA = 'fatal';

const COMPONENTS = ['pause', 'etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const PAUSE = ['sh', '-c', 'trap "exit 0" TERM INT; sleep 2147483647 & wait'];

/** tls-rotator refuses the CAs that are known to crash an API server, so this wrapper supplies an unknown one. */
const API_SERVER = `#!/bin/sh
for flag; do
  case $flag in --oidc-ca-file=*)
    if grep -v ^- "\${flag#*=}" | while read -r line; do echo "$line" | base64 -d; done | grep -q ${FATAL_CA}; then
      echo "Error: cannot load \${flag#*=}" >&2
      exit 1
    fi
  esac
done
exec -a kube-apiserver /usr/libexec/kube-apiserver "$@"`;

/**
 * Node.js's libraries include the loader, which conda-forge's builds need although ldd calls them static. The image has
 * no `ld.so.conf`, so libraries from other folders go where the loader looks by default.
 */
export const LAYERS_SCRIPT = `mkdir -p base/usr/bin base/usr/sbin base/usr/lib base/usr/lib64
for dir in bin sbin lib lib64; do ln -s usr/$dir base/$dir; done
cp "$DEBIAN/bin/busybox" base/usr/bin
for name in $(base/usr/bin/busybox --list); do [ $name = busybox ] || ln -s busybox base/usr/bin/$name; done
libraries=$(ldd "$NODE" | grep -o '/[^ ]*')
for library in $libraries; do
  case $library in
    /lib*) install -D "$library" "base$library" ;;
    *) install "$library" base/usr/lib ;;
  esac
done

mkdir -p servers/usr/local/bin servers/usr/libexec
for name in etcd kube-controller-manager kube-scheduler; do cp "$SERVERS/$name" servers/usr/local/bin; done
cp "$SERVERS/kube-apiserver" servers/usr/libexec
printf '%s\\n' "$API_SERVER" >servers/usr/local/bin/kube-apiserver
chmod +x servers/usr/local/bin/kube-apiserver`;

/** Writes the layers of the control plane's image into `cwd`. The lowest one, `base`, has BusyBox and the C library. */
export async function prepareControlPlane(cwd: string, { debian, servers }: NodePrograms): Promise<OciImage> {
  // In the test runner's own process, `execPath` is a shell script.
  const node = process.env.COLONNADE_TEST_NODE ?? process.execPath;
  const env = { ...process.env, DEBIAN: debian, SERVERS: servers, NODE: node, API_SERVER };
  await runCommand('sh', ['-ec', LAYERS_SCRIPT], { cwd, env });
  return {
    names: COMPONENTS.map((name) => `${IMAGE_REPOSITORY}/${name}:${KUBERNETES_VERSION}`),
    layers: [path.join(cwd, 'base'), path.join(cwd, 'servers')],
    config: { Entrypoint: PAUSE },
  };
}

/** Writes the images into a new folder, in the OCI layout. BusyBox replaces the Dockerfile's Debian base. */
export async function buildImages(dir: string, programs: NodePrograms): Promise<void> {
  await using work = await tempDir('layers');
  await using colonnade = await buildImage();
  const base = path.join(work.path, 'base');
  await writeOciLayout(dir, [
    await prepareControlPlane(work.path, programs),
    {
      names: [`docker.io/library/colonnade:${manifest.version}`],
      layers: [base, colonnade.root],
      config: { WorkingDir: colonnade.workdir },
    },
  ]);
}
