import process from 'node:process';
import type { ReportProgress } from '@colonnade/embedded/servers';
import { createModuleGraph } from './module-graph.ts';

export const CLUSTER_HELPER = 'test/deploy/kubernetes/cluster.ts';

/**
 * Starts one Kubernetes cluster if all of these files need one, and sets COLONNADE_TEST_CLUSTER. Each file works in
 * namespaces of its own. If the cluster fails to start, this reports it, and each file tries by itself.
 */
export async function startSharedCluster(
  root: string,
  files: readonly string[],
  report: ReportProgress,
): Promise<AsyncDisposable | undefined> {
  if (process.env.COLONNADE_TEST_CLUSTER || files.length < 2) return undefined;
  const modules = createModuleGraph(root);
  if (!files.every((file) => modules.listLoadedFiles([file]).includes(CLUSTER_HELPER))) return undefined;
  const { skipWithoutCluster, startCluster } = await import('../deploy/kubernetes/cluster.ts');
  if (await skipWithoutCluster()) return undefined;
  try {
    report(`starting one Kubernetes cluster for ${files.length} files`);
    const cluster = await startCluster();
    process.env.COLONNADE_TEST_CLUSTER = cluster.dir;
    return {
      async [Symbol.asyncDispose]() {
        delete process.env.COLONNADE_TEST_CLUSTER;
        await cluster[Symbol.asyncDispose]();
      },
    };
  } catch (error) {
    report(`the shared cluster did not start: ${(error as Error).message}`);
    return undefined;
  }
}
