import { hash, timingSafeEqual } from 'node:crypto';
import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  ColonnadeError,
  kmsDeliverTaskToken,
  kmsPermitTaskTokenDelivery,
  type RequestWithoutGrant,
} from '@colonnade/contracts';
import { type BeginAuditSpan, runAudited, verifyWithAudit } from '../audit-trail.ts';
import type { Mac } from '../mac-key.ts';
import { checkAudience, toAuditUser, type WorkloadRouteDeps } from './routes.ts';
import type { SigningKeyProvider } from './signing-keys.ts';

type DeliveryDeps = Pick<WorkloadRouteDeps, 'tokens' | 'tasks' | 'audiences' | 'guard' | 'trail'> & {
  signingKeys: Pick<SigningKeyProvider, 'getSigner'>;
  mac: Mac;
};

/**
 * Routes that deliver a task's tokens to its minions. Once the task's creator has permitted delivery, masters can fetch
 * tokens until the task ends.
 */
export function taskTokenDeliveryRoutes(deps: DeliveryDeps): BusRoute[] {
  return [permitRoute(deps), deliverRoute(deps)];
}

function permitRoute({ guard, audiences, signingKeys, mac }: DeliveryDeps): BusRoute {
  return createBusRoute(kmsPermitTaskTokenDelivery, (message, call) => {
    const { task, audience, algorithm } = message;
    const reveals = [{ tgt_type: 'task' as const }];
    const request = {
      endpoint: kmsPermitTaskTokenDelivery,
      message,
      call,
      reveals,
      objectRef: toObjectRef(task),
    };
    return guard(request, runAudited, async () => {
      checkAudience(message, audiences);
      // Report a missing key to the creator now, rather than to the masters later.
      await signingKeys.getSigner(algorithm ?? 'EdDSA');
      return { audience, algorithm, permit: computePermit(mac, message) };
    });
  });
}

function deliverRoute({ tokens, tasks, audiences, trail, mac }: DeliveryDeps): BusRoute {
  return createBusRoute(kmsDeliverTaskToken, async (message, call) => {
    const { task, template, audience, algorithm } = message;
    const begin: BeginAuditSpan = (user) =>
      trail.begin({
        verb: 'renew',
        endpoint: kmsDeliverTaskToken,
        call,
        user,
        caller: 'pillar-api',
        objectRef: toObjectRef(task),
      });
    const caller = await verifyWithAudit(begin, () => tokens.verify(message.token));
    return runAudited(begin(toAuditUser(caller)), async () => {
      const { workload, sid, gen } = caller;
      if (workload.kind !== 'master') throw new ColonnadeError('forbidden', 'only masters deliver tokens');
      if (!timingSafeEqual(Buffer.from(message.permit), Buffer.from(computePermit(mac, message)))) {
        throw new ColonnadeError(
          'forbidden',
          "the task's identity block was not authorized by crypto-kms; create the task again",
        );
      }
      await tasks.requireLive(task);
      checkAudience(message, audiences);
      return tokens.issue({ kind: 'task', task, template }, { sid, gen, audience, algorithm });
    });
  });
}

/**
 * Computes a delivery permit as the MAC of a SHA-512 digest. SHA-256 would let pillar-api forge permits, because it can
 * request the MAC of any SHA-256 digest.
 */
function computePermit(
  mac: Mac,
  request: RequestWithoutGrant<typeof kmsPermitTaskTokenDelivery.request>,
): string {
  const { task, template, audience, algorithm } = request;
  return mac(hash('sha512', JSON.stringify(['colonnade/delivery/v1', task, template, audience, algorithm])));
}

function toObjectRef(task: string) {
  return { resource: 'tasks', name: task, subresource: 'delivery' };
}
