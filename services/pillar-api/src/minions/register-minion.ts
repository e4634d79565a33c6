import type { Auditor } from '@colonnade/audit';
import { type Route, route } from '@colonnade/bus';
import {
  ColonnadeError,
  estateRegisterMinion,
  masterSubject,
  quantity,
  toColonnadeError,
  WORKLOAD_AUDIENCE,
} from '@colonnade/contracts';
import type { MasterRecord } from '@colonnade/estate-store';
import {
  createMasterVerifier,
  createWorkloadVerifier,
  type KeySet,
  type MasterCredential,
} from '@colonnade/identity';
import type { Estate } from '../estate/estate.ts';
import { minionEvent } from '../estate/estate-events.ts';
import { PROBLEMS } from '../http/problem.ts';
import type { Events } from '../telemetry.ts';
import type { Lifecycle } from './lifecycle.ts';
import { findRuled, settleMinion } from './membership/settle.ts';

/** Who registers in the name of nobody: a merger that met a new minion. */
const REGISTRAR = 'pillar-merger';

/** The bus endpoint by which a merger has a minion registered that it sees for the first time. */
export function registerMinionRoute(parts: {
  estate: Estate;
  keys: KeySet;
  lifecycle: Pick<Lifecycle, 'factsOf'>;
  auditor: Auditor;
  events: Events;
  /** See the settings of the same names. */
  minionsPerMaster: number;
  minionsPerMinute: number;
}): Route {
  const { estate, keys, lifecycle, auditor, events, minionsPerMaster: maxOfMaster } = parts;
  const rate = createRegistrationRate(parts.minionsPerMinute);
  const verify = createMasterVerifier({
    findKey: keys.findOfMasters,
    verifyWorkload: createWorkloadVerifier({ keys, audience: WORKLOAD_AUDIENCE }),
  });
  return route(estateRegisterMinion, async ({ token, master: masterId, minion_id: id, register = true }) => {
    const claims = await verify(token);
    const master = await estate.store.getMaster(masterId);
    if (master === undefined) throw new ColonnadeError('unknown_master', 'there is no such master');
    checkClaims(claims, master);
    if ((await estate.store.getMinion(masterId, id)) !== undefined) return {};
    if (master.onUnknownMinion === 'refuse') {
      throw new ColonnadeError('unknown_minion', 'the master refuses unregistered minions');
    }
    const facts = await lifecycle.factsOf(masterId, id);
    const collections = [...(await findRuled(estate.store, { master: masterId, id, facts }))];
    if (!register) return { collections };
    rate.take(masterId);
    const record = { master: masterId, id, collections: [], registeredBy: REGISTRAR };
    // Without a record nothing is changed, and without the record of its end nothing is answered.
    const span = auditor.begin(describe(masterId, id));
    await span.received();
    try {
      await estate.write({
        by: REGISTRAR,
        // With its memberships at once: another request of this minion is answered as soon as it is there.
        mutations: [{ kind: 'minion.put', expect: 'absent', record, maxOfMaster, byRule: collections }],
        events: [minionEvent('minion.registered', { ...record, collections }, facts)],
      });
      await settleMinion(estate, masterId, id, REGISTRAR);
      events.minionRegistered({ master: masterId, minionId: id });
    } catch (thrown) {
      // Two requests of one new minion came at once.
      if (!(thrown instanceof ColonnadeError && thrown.code === 'already_exists')) {
        await span.complete(failureOf(thrown));
        throw thrown;
      }
    }
    await span.complete({ code: 200, annotations: { 'colonnade/decision': 'allow' } });
    return {};
  });
}

/** In the words of `PUT /masters/:master/minions/:id`, on behalf of the master whose token came. */
function describe(master: string, id: string): Parameters<Auditor['begin']>[0] {
  return {
    verb: 'update',
    requestURI: estateRegisterMinion.subject,
    user: { username: masterSubject(master), groups: [REGISTRAR] },
    objectRef: { resource: 'minions', namespace: master, name: id },
  };
}

function failureOf(thrown: unknown): { code: number; reason: string } {
  const { code } = toColonnadeError(thrown);
  return { code: PROBLEMS[code].status, reason: code };
}

function checkClaims(claims: MasterCredential, master: MasterRecord): void {
  const ofMaster = claims.sub === masterSubject(master.id);
  const listed = master.tokenIds.includes(claims.tokenId);
  if (!ofMaster || !listed)
    throw new ColonnadeError('unauthorized', 'the token is not valid for this master');
}

/** Masters remembered; the estate has as many as have a valid token. */
const MAX_MASTERS = 10_000;

/**
 * How fast a master may have new minions registered: whoever has its token could name any number of them.
 * @param perMinute also how many may come at once
 * @param now milliseconds, of a clock that never goes back
 */
export function createRegistrationRate(perMinute: number, now: () => number = () => performance.now()) {
  const levels = new Map<string, { left: number; atMs: number }>();
  return {
    /** @throws ColonnadeError `rate_limited` */
    take(master: string): void {
      const atMs = now();
      const before = levels.get(master) ?? { left: perMinute, atMs };
      const left = Math.min(perMinute, before.left + ((atMs - before.atMs) / 60_000) * perMinute);
      levels.delete(master);
      levels.set(master, { left: left < 1 ? left : left - 1, atMs });
      if (levels.size > MAX_MASTERS) levels.delete(levels.keys().next().value as string);
      if (left >= 1) return;
      throw new ColonnadeError(
        'rate_limited',
        `the master has more than ${quantity(perMinute, 'new minion')} a minute`,
      );
    },
  };
}
