import { hashOf } from '../rules/certificates.ts';
import { mayDropOld } from '../rules/rollout.ts';
import { doneResult, type RollJob, type RollResult, retryOf, trustOf } from './plan-node.ts';

/** Calls `roll` unless the nodes are already up to date. */
export type SettledGuard = (job: RollJob, roll: () => Promise<RollResult>) => Promise<RollResult>;

/**
 * Creates a guard that skips an IngressTLS's nodes once they are all done, until `resyncMs` has passed or their desired
 * state changes.
 */
export function createSettledGuard(resyncMs: number): SettledGuard {
  let settled: { sign: string; untilMs: number } | undefined;
  return async (job, roll) => {
    const signature = hashDesiredState(job);
    const requeueMs = settled?.sign === signature ? settled.untilMs - performance.now() : 0;
    // Return the remaining time, or every skipped pass would postpone the next inspection.
    if (requeueMs > 0) return { ...doneResult(job.status.nodes ?? []), againMs: requeueMs };
    const result = await roll();
    settled =
      result.state === 'done' ? { sign: signature, untilMs: performance.now() + resyncMs } : undefined;
    return result;
  };
}

/** Hashes everything that determines the nodes' desired state. */
function hashDesiredState(job: RollJob): string {
  const { oidc, source } = job;
  const canDropOldCa = source !== undefined && mayDropOld(trustOf(job, source.facts.caBundle ?? ''));
  const { caBundle = '' } = source?.facts ?? {};
  return hashOf(
    JSON.stringify([oidc, hashOf(caBundle), hashOf(source?.caKey ?? ''), canDropOldCa, retryOf(job.ingress)]),
  );
}
