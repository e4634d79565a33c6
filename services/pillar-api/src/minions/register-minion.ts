import type { Auditor } from '@colonnade/audit';
import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  estateRegisterMinion,
  formatQuantity,
  masterTokenSubject,
  toColonnadeError,
  WORKLOAD_AUDIENCE,
} from '@colonnade/contracts';
import { createExtendedTokenCheck, type MasterRecord } from '@colonnade/estate-store';
import {
  createMasterVerifier,
  createWorkloadVerifier,
  type KmsPublicKeyCache,
  type VerifiedMasterCredential,
} from '@colonnade/identity';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Estate } from '../estate/estate.ts';
import { createRequestlessActor } from '../estate/pipeline-types.ts';
import { HTTP_PROBLEMS } from '../http/problem.ts';
import type { Telemetry } from '../telemetry.ts';
import type { MinionLifecycle } from './lifecycle.ts';
import { findRuleMemberships } from './membership/reconcile.ts';

/** The author recorded for registrations that a merger requests. */
export const AUTO_REGISTRATION_AUTHOR = 'pillar-merger';

/** The bus endpoint through which a merger registers a minion that it sees for the first time. */
export function createRegisterMinionBusRoute(deps: {
  estate: Estate;
  keys: KmsPublicKeyCache;
  lifecycle: Pick<MinionLifecycle, 'readFacts'>;
  auditor: Auditor;
  telemetry: Telemetry;
  relistToken(token: string, master: string, call: CallContext): Promise<void>;
  /** See the fields of the same names in `PillarApiConfig`. */
  minionsPerMaster: number;
  minionsPerMinute: number;
  minionsAtOnce: number;
}): BusRoute {
  const { estate, keys, lifecycle, auditor, telemetry, minionsPerMaster: maxOfMaster } = deps;
  const { minionsPerMinute: perMinute, minionsAtOnce: burst } = deps;
  // Anyone with a master's token could make up any number of minions.
  const registrations = createRateLimiter({ perMinute, burst });
  const checkMaster = createMasterAuthenticator(estate.store, keys);
  return createBusRoute(
    estateRegisterMinion,
    async ({ token, master: masterId, minion_id: id, register = true }, call) => {
      if (id === undefined) {
        await deps.relistToken(token, masterId, call);
        return {};
      }
      const master = await checkMaster(token, masterId);
      if ((await estate.store.getMinion(masterId, id)) !== undefined) return {};
      if (master.onUnknownMinion === 'refuse') {
        throw new ColonnadeError('unknown_minion', 'the master refuses unregistered minions');
      }
      if (!register) {
        const facts = await lifecycle.readFacts(masterId, id);
        return {
          collections: [...(await findRuleMemberships(estate.store, { master: masterId, id, facts }))],
        };
      }
      if (!registrations.take(masterId).allowed) {
        const reason = `the master is trying to register more than ${formatQuantity(perMinute, 'new minion')} a minute`;
        throw new ColonnadeError('rate_limited', reason);
      }
      const record = { master: masterId, id, collections: [], registeredBy: AUTO_REGISTRATION_AUTHOR };
      // The first audit record must be stored before the change, and the final one before the response.
      const span = auditor.begin(toAuditRequest(masterId, id));
      await span.received();
      try {
        await estate.submit({
          door: 'automatic',
          actor: createRequestlessActor(AUTO_REGISTRATION_AUTHOR),
          mutations: [{ kind: 'minion.put', expect: 'absent', record, maxOfMaster }],
        });
        telemetry.minionRegistered({ master: masterId, minionId: id });
      } catch (error) {
        // `already_exists` just means that two requests for the same new minion raced.
        if (!(error instanceof ColonnadeError && error.code === 'already_exists')) {
          await span.complete(toAuditFailure(error));
          throw error;
        }
      }
      await span.complete({ code: 200, annotations: { 'colonnade/decision': 'allow' } });
      return {};
    },
  );
}

/** Describes the request for the audit log as if the token's master had called `PUT /masters/:master/minions/:id`. */
function toAuditRequest(master: string, id: string): Parameters<Auditor['begin']>[0] {
  return {
    verb: 'update',
    requestURI: estateRegisterMinion.subject,
    user: { username: masterTokenSubject(master), groups: [AUTO_REGISTRATION_AUTHOR] },
    objectRef: { resource: 'minions', namespace: master, name: id },
  };
}

function toAuditFailure(error: unknown): { code: number; reason: string } {
  const { code } = toColonnadeError(error);
  return { code: HTTP_PROBLEMS[code].status, reason: code };
}

/**
 * @returns a function that resolves a valid token to its master, or throws ColonnadeError `unauthorized` |
 * `unknown_master`
 */
export function createMasterAuthenticator(
  store: Pick<Estate['store'], 'getMaster' | 'readMetadata'>,
  keys: KmsPublicKeyCache,
) {
  const verify = createMasterVerifier({
    findKey: keys.findMasterKey,
    verifyWorkload: createWorkloadVerifier({ keys, audience: WORKLOAD_AUDIENCE }),
    isExtended: createExtendedTokenCheck(store),
  });
  return async (token: string, id: string): Promise<MasterRecord> => {
    const claims = await verify(token);
    const master = await store.getMaster(id);
    if (master === undefined) throw new ColonnadeError('unknown_master', 'there is no such master');
    checkClaims(claims, master);
    return master;
  };
}

function checkClaims(claims: VerifiedMasterCredential, master: MasterRecord): void {
  const isForMaster = claims.sub === masterTokenSubject(master.id);
  const isListed = master.tokenIds.includes(claims.tokenId);
  if (!isForMaster || !isListed)
    throw new ColonnadeError('unauthorized', 'the token is not valid for this master');
}
