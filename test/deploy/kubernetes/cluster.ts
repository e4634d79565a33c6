// A real Kubernetes cluster with one node, which lives in namespaces and cgroups of its own.
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import { createNodeShell } from '@colonnade/test-support/kubeadm/node';
import { writeOciLayout } from '@colonnade/test-support/kubeadm/oci';
import { tempDir } from '@colonnade/test-support/temp';
import { skipWithoutContainerTools } from '../container-tools.ts';
import { VOLUMES_DIR } from './cloud-provider.ts';
import type { ImageBuild } from './image.ts';
import { NODE_ADDRESS, type OutsideMachine, startOutsideMachine } from './network.ts';
import { KUBECONFIG, KUBECTL, type NodeAccess, startNode } from './node.ts';
import { toFullImageName } from './stand-in-images.ts';

const CTR_IMAGES = '/opt/debian/usr/bin/ctr --namespace k8s.io images';

export type Cluster = AsyncDisposable & {
  dir: string;
  /** The node's root folder on this machine. */
  root: string;
  /** The administrator's kubeconfig file, which works on the outside machines. */
  kubeconfig: string;
  /** Runs a command as root on the node, and returns its output. */
  sh(command: string): Promise<string>;
  addOutsideMachine(): Promise<OutsideMachine>;
  loadImage(build: ImageBuild): Promise<void>;
  /** Returns the folder on this machine that holds a claim's volume. */
  findVolumeDir(namespace: string, claim: string): Promise<string>;
};

/** Returns the reason that the cluster cannot run here, or false if it can. */
export const skipWithoutCluster = async (): Promise<false | string> =>
  skipWithoutContainerTools() || (await skipWithoutKubeadm());

/** Starts a cluster, or joins the running one whose `dir` is in COLONNADE_TEST_CLUSTER. */
export async function startCluster(): Promise<Cluster> {
  await using resources = new AsyncDisposableStack();
  const existingDir = process.env.COLONNADE_TEST_CLUSTER;
  const dir = existingDir ?? resources.use(await tempDir('cluster')).path;
  const file = path.join(dir, 'access.json');
  if (existingDir === undefined) await writeFile(file, JSON.stringify(await startNode(dir, resources)));
  return createCluster(JSON.parse(await readFile(file, 'utf8')), resources.move());
}

function createCluster(node: NodeAccess, resources: AsyncDisposableStack): Cluster {
  const sh = createNodeShell(node, { namespace: node.namespace, address: NODE_ADDRESS });
  return {
    dir: node.dir,
    root: node.root,
    kubeconfig: path.join(node.root, KUBECONFIG),
    sh,
    addOutsideMachine: () => startOutsideMachine(node.dir, node.namespace),
    async loadImage({ name, layers, config }) {
      if ((await sh(`${CTR_IMAGES} list --quiet`)).split('\n').includes(toFullImageName(name))) return;
      const layout = await mkdtemp(path.join(node.root, 'image-'));
      await writeOciLayout(layout, [{ names: [toFullImageName(name)], layers, config }]);
      const pathOnNode = `/${path.basename(layout)}`;
      await sh(
        `tar -c -C ${pathOnNode} oci-layout index.json blobs | ${CTR_IMAGES} import - && rm -r ${pathOnNode}`,
      );
    },
    async findVolumeDir(namespace, claim) {
      const volume = await sh(`${KUBECTL} -n ${namespace} get pvc ${claim} -o jsonpath={.spec.volumeName}`);
      return path.join(node.root, VOLUMES_DIR, volume);
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
