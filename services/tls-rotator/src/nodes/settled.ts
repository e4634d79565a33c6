import { sha256Hex } from '../rules/certificates.ts';
import { canDropOldCas } from '../rules/rollout.ts';
import {
  buildCaRetentionInput,
  buildDoneResult,
  getRetryKey,
  type RolloutJob,
  type RolloutResult,
} from './plan-node.ts';

/** Calls `roll` unless the nodes are already up to date. */
export type SettledRolloutSkipper = (
  job: RolloutJob,
  roll: () => Promise<RolloutResult>,
) => Promise<RolloutResult>;

/**
 * Creates a guard that skips an IngressTLS's nodes once they are all done, until `resyncMs` has passed or their desired
 * state changes.
 */
export function createSettledRolloutSkipper(resyncMs: number): SettledRolloutSkipper {
  let settled: { signature: string; untilMs: number } | undefined;
  return async (job, roll) => {
    const signature = hashDesiredState(job);
    const requeueMs = settled?.signature === signature ? settled.untilMs - performance.now() : 0;
    // Return the remaining time, or every skipped pass would postpone the next inspection.
    if (requeueMs > 0) return { ...buildDoneResult(job.status.nodes ?? []), requeueMs };
    const result = await roll();
    settled = result.state === 'done' ? { signature, untilMs: performance.now() + resyncMs } : undefined;
    return result;
  };
}

/** Hashes everything that determines the nodes' desired state. */
function hashDesiredState(job: RolloutJob): string {
  const { oidc, source } = job;
  const canDropOldCa =
    source !== undefined && canDropOldCas(buildCaRetentionInput(job, source.facts.caBundle ?? ''));
  const { caBundle = '' } = source?.facts ?? {};
  return sha256Hex(
    JSON.stringify([
      oidc,
      sha256Hex(caBundle),
      sha256Hex(source?.caKey ?? ''),
      canDropOldCa,
      getRetryKey(job.ingress),
    ]),
  );
}
