import {
  ColonnadeError,
  ENROLLMENT_TOKEN_PATTERN,
  formatHostKey,
  HOST_KEY_PATTERN,
  listWorkloadScopes,
  minionEnv,
  missingRecordErrorOptions,
  toIsoTime,
  type Workload,
} from '@colonnade/contracts';
import type { WorkloadIdentity } from '@colonnade/identity';
import type { Principal } from '../auth/authenticate.ts';
import { recordAuditSummary } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import { createDisconnectSignal } from '../http/client-disconnect.ts';
import { parseKnownEtags } from '../http/etag.ts';
import { recordAcceptedKey } from '../http/host-rate-keys.ts';
import { createClientError, getOAuthClientId } from '../http/oauth.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import { recordCredentialMetadata } from '../identity/credentials.ts';
import { readWorkloadPillars } from '../identity/workload-pillars.ts';
import { toIdentityTokenView } from '../tasks/task-identities.ts';
import { listTaskTokenDeliveries, requireTaskTokenDelivery } from '../tasks/token-deliveries.ts';
import type { RouteDeps } from './deps.ts';

/** Routes that workloads call with their own identity. */
export function identityRoutes({
  estate,
  kms,
  rates,
  telemetry,
  servicePillars,
}: RouteDeps): readonly Route[] {
  // Renewals count too, in case the record of the enrollment is missing.
  const recordUse = (workload: Workload, id: string | undefined): void => {
    if (id === undefined || (workload.kind !== 'master' && workload.kind !== 'service')) return;
    void recordCredentialMetadata(estate.store, telemetry, {
      ...workload,
      id,
      kind: 'identity',
      usedAtMs: Date.now(),
    });
  };
  return [
    implement('GET /identity', async ({ principal }) => {
      const { sub, workload, sid = null, jti, expiresAtMs } = requireWorkloadIdentity(principal).identity;
      return { body: { sub, workload, sid, jti, expires_at: toIsoTime(expiresAtMs) } };
    }),
    implement('POST /identity/renew', async ({ principal, body: { task, ...body } = {}, call }) => {
      const { identity, token } = requireWorkloadIdentity(principal);
      if (task !== undefined) {
        if (Object.keys(body).length > 0)
          throw new ColonnadeError('unprocessable', 'task: must be the only field', { field: 'task' });
        const delivery = await requireTaskTokenDelivery(
          estate.store,
          requireMasterId(identity.workload),
          task,
        );
        return { body: toIdentityTokenView(await kms.deliverTask({ token, ...delivery }, call)) };
      }
      if (body.minion !== undefined)
        await requireMinionOfCallingMaster(estate, identity.workload, body.minion);
      else recordUse(identity.workload, identity.sid);
      return { body: toIdentityTokenView(await kms.renewWorkload({ token, ...body }, call)) };
    }),
    implement('POST /identity/enrol', async ({ principal, body: { secret } = {}, call }) => {
      const [token, sid = ''] = requireCredential(principal, ENROLLMENT_TOKEN_PATTERN, 'a one-time token');
      const issued = await kms.enroll({ token, secret }, call).catch(rethrowCredentialError);
      recordUse(issued.workload, sid);
      if (issued.workload.kind === 'service') recordAuditSummary(`service ${issued.workload.service}`);
      if (issued.workload.kind === 'master') recordAuditSummary(`master ${issued.workload.master}`);
      return {
        body: {
          ...toIdentityTokenView(issued),
          workload: issued.workload,
          key: secret && formatHostKey(sid, secret),
        },
      };
    }),
    implement('POST /identity/token', async ({ principal, call }, { request }) => {
      const [key, sid] = requireCredential(
        principal,
        HOST_KEY_PATTERN,
        'a host key from POST /identity/enrol',
      );
      const issued = await kms.useHostKey(key, call).catch(rethrowCredentialError);
      const clientId = getOAuthClientId(request);
      const service = issued.workload.kind === 'service' ? issued.workload.service : undefined;
      if (clientId !== undefined && clientId !== service) throw createClientError();
      recordAcceptedKey(rates, key);
      recordUse(issued.workload, sid);
      return { body: toIdentityTokenView(issued), ...(clientId !== undefined && { status: 200 }) };
    }),
    implement('GET /identity/pillars', async ({ principal, query, call }, reply) => {
      const { identity, token } = requireWorkloadIdentity(principal);
      const { workload, sid = '', expiresAtMs } = identity;
      const knownEtags = parseKnownEtags(reply.request.headers['if-none-match']);
      if (workload.kind === 'service') {
        const { etag, body } = await servicePillars.read({
          principal,
          service: workload.service,
          sid,
          token,
          expiresAtMs,
          knownEtags,
          waitMs: Number(query.wait_s ?? 0) * 1000,
          signal: createDisconnectSignal(reply),
          call,
        });
        reply.header('etag', etag);
        return body === undefined ? { status: 304 } : { body };
      }
      if (query.wait_s !== undefined)
        throw new ColonnadeError('unprocessable', 'wait_s: only a service can wait for its pillars', {
          field: 'wait_s',
        });
      return {
        body: await readWorkloadPillars({ estate, kms }, workload, token, listWorkloadScopes(workload), call),
      };
    }),
    implement('GET /identity/minions', async ({ principal, query }) => {
      const master = requireMasterId(requireWorkloadIdentity(principal).identity.workload);
      const { rows, next } = await estate.store.listMinions({ master }, parsePageOptions(query));
      const items = rows.map(({ id, collections }) => ({ id, collections: [...collections] }));
      return { body: { items, next_cursor: encodeCursor(next) } };
    }),
    implement('GET /identity/tasks', async ({ principal, query }) => {
      const deliveries = await listTaskTokenDeliveries(
        estate.store,
        requireMasterId(requireWorkloadIdentity(principal).identity.workload),
      );
      const { rows, next } = slicePage(deliveries, parsePageOptions(query), ({ id }) => id);
      return { body: { items: [...rows], next_cursor: encodeCursor(next) } };
    }),
    implement('GET /identity/minions/:id/pillars', async ({ principal, params, call }) => {
      const { identity, token } = requireWorkloadIdentity(principal);
      const { master, id } = await requireMinionOfCallingMaster(estate, identity.workload, params.id);
      const scopes = [{ tgtType: 'minion', tgtId: id, pillarenv: minionEnv(id, master) }] as const;
      return { body: await readWorkloadPillars({ estate, kms }, identity.workload, token, scopes, call) };
    }),
  ];
}

/**
 * Returns the caller's workload identity and token.
 * @throws ColonnadeError `forbidden` if the caller is not a workload
 */
export function requireWorkloadIdentity({ workload }: Principal): {
  identity: WorkloadIdentity;
  token: string;
} {
  if (workload?.kind === 'identity') return workload;
  throw new ColonnadeError('forbidden', 'this operation needs the identity token of a workload');
}

function requireMasterId(workload: Workload): string {
  if (workload.kind === 'master') return workload.master;
  throw new ColonnadeError('forbidden', 'this operation needs the identity token of a master');
}

/**
 * Finds a minion that belongs to the calling master.
 * @throws ColonnadeError `forbidden` | `not_found`
 */
export async function requireMinionOfCallingMaster(estate: Estate, workload: Workload, id: string) {
  const minion = await estate.store.getMinion(requireMasterId(workload), id);
  if (minion === undefined)
    throw new ColonnadeError(
      'not_found',
      'the master has no such minion',
      missingRecordErrorOptions('minion'),
    );
  return minion;
}

function requireCredential({ workload }: Principal, pattern: RegExp, description: string): RegExpExecArray {
  const match = pattern.exec(workload?.token ?? '');
  if (match === null) throw new ColonnadeError('unauthorized', `this needs ${description}`);
  return match;
}

/** Reports a one-time token or host key that crypto-kms refused as an authentication failure. */
function rethrowCredentialError(error: unknown): never {
  const isRefused = error instanceof ColonnadeError && error.code === 'kms_refused';
  throw isRefused ? new ColonnadeError('unauthorized', error.message, { cause: error }) : error;
}
