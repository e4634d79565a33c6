import { existsSync } from 'node:fs';
import path from 'node:path';
import { getToolsCacheDir, installOnce, unpackDebianPackages } from '@colonnade/embedded/servers';
import { installFromConda } from '../conda.ts';

const PACKAGES = ['containerd', 'runc', 'containernetworking-plugins', 'busybox-static'];

export type NodePrograms = {
  /** The folder with the control plane's programs and etcd. */
  servers: string;
  /** The folder with the kubelet and kubeadm. */
  node: string;
  /** The root of the unpacked Debian packages. */
  debian: string;
};

/**
 * Puts everything that a node runs into the tools cache, once. Debian's packages are only unpacked, because installing
 * them would start containerd on this machine.
 * @throws Error that explains how to get them
 */
export async function installNodePrograms(): Promise<NodePrograms> {
  if (!existsSync('/etc/debian_version'))
    throw new Error('the nodes get containerd from apt, so they need Debian');
  const dir = path.join(getToolsCacheDir(process.env), `node-tools-debian-${process.arch}`);
  const [servers, node] = await Promise.all([
    installFromConda('kubernetes'),
    installFromConda('kubelet'),
    installOnce(dir, async (partial) => {
      console.error(`colonnade: ${PACKAGES.join(', ')} from Debian ...`);
      await unpackDebianPackages('containerd', PACKAGES, partial, process.env);
    }),
  ]);
  return { servers, node, debian: path.join(dir, 'root') };
}
