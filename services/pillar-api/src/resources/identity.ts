import { ColonnadeError, minionEnv, ownScopes, type Workload } from '@colonnade/contracts';
import type { WorkloadIdentity } from '@colonnade/identity';
import type { Principal } from '../auth/authenticate.ts';
import type { Estate } from '../estate/estate.ts';
import { pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import { readOwnPillars } from '../identity/own-pillars.ts';
import { viewIssued } from '../tasks/task-identities.ts';
import type { Parts } from './parts.ts';
import { viewTime } from './views.ts';

/** What workloads ask for themselves, with their own identity. */
export function identityRoutes({ estate, kms }: Parts): readonly Route[] {
  return [
    implement('GET /identity', async ({ principal }) => {
      const { sub, workload, sid = null, jti, expiresAtMs } = requireIdentity(principal).identity;
      return { body: { sub, workload, sid, jti, expires_at: viewTime(expiresAtMs) } };
    }),
    implement('POST /identity/renew', async ({ principal, body = {}, call }) => {
      const { identity, token } = requireIdentity(principal);
      if (body.minion !== undefined) await findOwnMinion(estate, identity.workload, body.minion);
      return { body: viewIssued(await kms.renewWorkload({ token, ...body }, call)) };
    }),
    implement('POST /identity/enrol', async ({ principal: { workload: credential }, call }) => {
      if (credential?.kind !== 'enrolment')
        throw new ColonnadeError('forbidden', 'this needs a one-time token');
      const issued = await kms.enrol(credential.token, call).catch((thrown) => {
        throw asOwnRefusal(thrown);
      });
      return { body: { ...viewIssued(issued), workload: issued.workload } };
    }),
    implement('GET /identity/pillars', async ({ principal, call }) => {
      const { identity, token } = requireIdentity(principal);
      const { workload } = identity;
      return { body: await readOwnPillars({ estate, kms }, workload, token, ownScopes(workload), call) };
    }),
    implement('GET /identity/minions', async ({ principal, query }) => {
      const master = masterOf(requireIdentity(principal).identity.workload);
      const { rows, next } = await estate.store.listMinions({ master }, pageOptions(query));
      const items = rows.map(({ id, collections }) => ({ id, collections: [...collections] }));
      return { body: { items, next_cursor: writeCursor(next) } };
    }),
    implement('GET /identity/minions/:id/pillars', async ({ principal, params, call }) => {
      const { identity, token } = requireIdentity(principal);
      const { master, id } = await findOwnMinion(estate, identity.workload, params.id);
      const scopes = [{ tgtType: 'minion', tgtId: id, pillarenv: minionEnv(id, master) }] as const;
      return { body: await readOwnPillars({ estate, kms }, identity.workload, token, scopes, call) };
    }),
  ];
}

function requireIdentity({ workload }: Principal): { identity: WorkloadIdentity; token: string } {
  if (workload?.kind === 'identity') return workload;
  throw new ColonnadeError('forbidden', 'this is for workloads, with an identity of their own');
}

function masterOf(workload: Workload): string {
  if (workload.kind === 'master') return workload.master;
  throw new ColonnadeError('forbidden', "this is for masters' identities");
}

async function findOwnMinion(estate: Estate, workload: Workload, id: string) {
  const minion = await estate.store.getMinion(masterOf(workload), id);
  if (minion === undefined) throw new ColonnadeError('not_found', 'the master has no such minion');
  return minion;
}

/** Of a refused one-time token it is the token the request came with that is at fault. */
function asOwnRefusal(thrown: unknown): unknown {
  const isRefused = thrown instanceof ColonnadeError && thrown.code === 'kms_refused';
  return isRefused ? new ColonnadeError('unauthorized', thrown.message, { cause: thrown }) : thrown;
}
