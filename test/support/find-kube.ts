import path from 'node:path';
import { installFromConda } from './conda.ts';

/** The two programs of a minimal Kubernetes control plane: the API server and its store. */
export type KubePrograms = { apiserver: string; etcd: string };

/**
 * Finds the programs in KUBEBUILDER_ASSETS, as Kubernetes' own test tools do, or installs them from conda-forge.
 * @throws Error that explains how to get them
 */
export async function findKube(): Promise<KubePrograms> {
  const dir = process.env.KUBEBUILDER_ASSETS || (await installFromConda('kubernetes'));
  return { apiserver: path.join(dir, 'kube-apiserver'), etcd: path.join(dir, 'etcd') };
}

/** Returns the reason to skip tests that need Kubernetes, or false if they can run. */
export async function skipWithoutKube(): Promise<false | string> {
  return await findKube().then(
    () => false,
    (error: Error) => error.message,
  );
}
