import assert from 'node:assert/strict';
import { type WaitOptions, waitFor } from '@colonnade/test-support/wait-for';
import type { Operator } from '../operator.ts';

export const ROLLOUT_WAIT: WaitOptions = { limitMs: 420_000, everyMs: 3000 };

const DIAGNOSTICS_SCRIPT = `kubectl get pods
kubectl events --types Warning | tail -n 15
for pod in $(kubectl get pods --no-headers | awk '$2 ~ /^0/ { print $1 }'); do
  kubectl logs --prefix --all-containers --tail 6 $pod | cut -c -400
done`;

type Workload = {
  metadata: { name: string; generation: number };
  spec: { replicas: number };
  status: {
    observedGeneration?: number;
    replicas?: number;
    updatedReplicas?: number;
    readyReplicas?: number;
  };
};

const isRolledOut = ({ metadata, spec, status }: Workload): boolean =>
  status.observedGeneration === metadata.generation &&
  [status.replicas, status.updatedReplicas, status.readyReplicas].every(
    (count = 0) => count === spec.replicas,
  );

/**
 * Waits until all the pods of every Deployment and StatefulSet are up to date and ready.
 * @throws Error with the pods, the warnings, and the logs of the pods that are not ready
 */
export async function waitUntilRolledOut({ run, attempt }: Operator): Promise<void> {
  async function check(): Promise<boolean> {
    const workloads: Workload[] = JSON.parse(await run('kubectl get deployments,statefulsets -o json')).items;
    const waiting = workloads
      .filter((workload) => !isRolledOut(workload))
      .map(({ metadata }) => metadata.name);
    assert.deepEqual(waiting, []);
    return workloads.length > 0;
  }
  await waitFor('the rollouts', check, ROLLOUT_WAIT).catch(async (cause) => {
    throw new Error(`the pods did not become ready:\n${(await attempt(DIAGNOSTICS_SCRIPT)).stdout}`, {
      cause,
    });
  });
}
