// Tries a merge for a minion that doesn't exist, so that an idle merger knows whether it could answer a master. A trial
// takes no master's token, decrypts nothing and discards its result, so it is nobody's use of a secret.
import type { Auditor } from '@colonnade/audit';
import type { Bus } from '@colonnade/bus';
import { AUDIT_STREAM, ColonnadeError, startCall, toColonnadeError } from '@colonnade/contracts';
import type { EstateReader } from '@colonnade/estate-store';
import type { KmsPublicKeyCache } from '@colonnade/identity';
import type { PillarenvPolicy } from '@colonnade/merge';
import type { NextRound } from '@colonnade/service-kit/jobs';
import type { EstateCache } from './estate-cache.ts';
import { withAssumedMinion } from './handle-merge.ts';
import { planPillar } from './lookups/plan.ts';

type Deps = {
  bus: Pick<Bus, 'readStreamBounds'>;
  auditor: Auditor;
  reader: Pick<EstateReader, 'listMasters'>;
  estate: Pick<EstateCache, 'read'>;
  keys: Pick<KmsPublicKeyCache, 'getIssuer'>;
  policy: PillarenvPolicy;
};

export type TrialMerger = ReturnType<typeof createTrialMerger>;

const MINION_ID = 'trial-merge.invalid';
const BUDGET_MS = 5000;
/** A shorter failure is normal while a server restarts or a leader is elected. */
const LASTING_FAILURE_MS = 5000;
const RETRY_MS = 500;
const AUDIT_REQUEST = {
  verb: 'get',
  requestURI: '/trial-merge',
  user: { username: 'system:pillar-merger', groups: [] },
};

export function createTrialMerger({ bus, auditor, reader, estate, keys, policy }: Deps) {
  let failure: { reason: string; sinceMs: number; isLasting: boolean } | undefined;
  let hasPassed = false;
  let isAuditInDoubt = false;

  const watchAudit = <T>(write: Promise<T>): Promise<T> =>
    write.catch((error: unknown) => {
      isAuditInDoubt = true;
      throw error;
    });

  async function mergeBase(): Promise<void> {
    const [master] = await reader.listMasters();
    if (master === undefined) return;
    const minion = { master: master.id, minionId: MINION_ID };
    await estate.read(startCall(BUDGET_MS), (view) => {
      try {
        const request = { ...minion, pillarenv: 'auto', tokenId: undefined };
        planPillar(withAssumedMinion(view, minion, []), request, policy);
      } catch (error) {
        // A refusal concerns this minion's data, and says nothing about the merger.
        if (!(error instanceof ColonnadeError)) throw error;
      }
    });
  }

  /** Only a write shows that a stream stores nothing, but one for every trial would flood the log. */
  async function checkAudit(): Promise<void> {
    await bus.readStreamBounds(AUDIT_STREAM);
    if (!isAuditInDoubt) return;
    await auditor.begin(AUDIT_REQUEST).complete({ code: 200 });
    isAuditInDoubt = false;
  }

  const getFault = () => (failure?.isLasting ? failure.reason : undefined);
  return {
    /** Wraps the write of a real merge's audit record. After one fails, trials write a record until one is stored. */
    watchAudit,
    getFault,
    async run(): Promise<NextRound> {
      try {
        await keys.getIssuer();
        await mergeBase();
        await checkAudit().catch((cause: unknown) => {
          const { code, message } = toColonnadeError(cause);
          throw new ColonnadeError(code, `no audit record can be stored (${message})`, { cause });
        });
        failure = undefined;
        hasPassed = true;
      } catch (error) {
        const sinceMs = failure?.sinceMs ?? performance.now();
        const isLasting = performance.now() - sinceMs >= LASTING_FAILURE_MS;
        failure = { reason: toColonnadeError(error).message, sinceMs, isLasting };
        return { pauseMs: RETRY_MS };
      }
    },
    /** The readiness check. */
    check(): void {
      const reason = hasPassed ? getFault() : (failure?.reason ?? 'the first trial merge has not finished');
      if (reason !== undefined) throw new Error(reason);
    },
  };
}
