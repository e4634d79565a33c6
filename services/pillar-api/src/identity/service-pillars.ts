// Serves a service its merged pillars, at once or when they change.
import {
  type CallContext,
  ColonnadeError,
  type ReadingKey,
  SERVICES_MASTER,
  type Teams,
  withNewDeadline,
  type zOwnPillars,
} from '@colonnade/contracts';
import {
  buildMinionNameFacts,
  buildPillar,
  type LayeredPillarKey,
  listReadableReferences,
  needsDecryption,
} from '@colonnade/merge';
import { GENERATED_PILLAR_PREFIX } from '@colonnade/value/outline';
import type { z } from 'zod';
import type { Principal } from '../auth/authenticate.ts';
import { canKeyRead, type ServiceCollections } from '../auth/reading-keys.ts';
import { recordWorkloadRead } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import type { ChangeFeed } from '../estate/live-feed/feed.ts';
import type { KmsClient } from '../kms/kms.ts';
import { createScopeWatcher } from './scope-watcher.ts';
import { createServicePlanner } from './service-plan.ts';
import { checkSize, decryptAll } from './workload-pillars.ts';

const MAX_CACHED_KEYS = 50_000;
/** Keeps a client whose token is about to expire from asking in a tight loop. */
const MIN_WAIT_MS = 1000;

type Deps = {
  estate: Pick<Estate, 'store'>;
  kms: KmsClient;
  /** Creates the values with `per: minion` that a service lacks. */
  generateValues(service: string, user: string, call: CallContext): Promise<void>;
  changes: Pick<ChangeFeed, 'listen'>;
  teams: Teams | undefined;
  requestBudgetMs: number;
};

type ServiceRead = {
  principal: Pick<Principal, 'sub' | 'renew'>;
  service: string;
  sid: string;
  token: string;
  expiresAtMs: number;
  /** The ETags of the answers that the caller already has. */
  knownEtags: readonly string[];
  waitMs: number;
  /** Aborts when the caller disconnects. */
  signal: AbortSignal;
  call: CallContext;
};

/** Disposing of it ends every wait. */
export type ServicePillarReader = Disposable & {
  /**
   * @returns no body if the caller already has the answer
   * @throws ColonnadeError `unauthorized` | `forbidden` | `value_invalid` | `too_large` | any crypto-kms error
   */
  read(request: ServiceRead): Promise<{ etag: string; body?: z.output<typeof zOwnPillars> }>;
};

export function createServicePillarReader(deps: Deps): ServicePillarReader {
  const { estate, kms, teams } = deps;
  const planService = createServicePlanner(estate.store);
  const watcher = createScopeWatcher(estate.store, deps.changes);
  /** A key's rights never change, and authentication has already checked that it isn't revoked. */
  const readingKeys = new Map<string, ReadingKey>();

  const findKey = async (sid: string, call: CallContext) => {
    const key = readingKeys.get(sid) ?? (await kms.findReadingKeys([sid], call))[0];
    if (readingKeys.size >= MAX_CACHED_KEYS) readingKeys.clear();
    if (key !== undefined) readingKeys.set(sid, key);
    return key;
  };
  const readPlan = async ({ service, sid, knownEtags }: ServiceRead, call: CallContext) => {
    const key = await findKey(sid, call);
    if (key?.service !== service) throw createEventsOnlyError(service, 'it was not created to read pillars');
    const authorize = (access: ServiceCollections) => {
      if (!canKeyRead(key, access, teams))
        throw createEventsOnlyError(
          service,
          "its creator could not reveal all of the service's current scopes",
        );
    };
    return await planService({ service, knownEtags, authorize });
  };
  const readGeneratedPlan = async (request: ServiceRead, call: CallContext) => {
    const plan = await readPlan(request, call);
    if (plan.keys === undefined || !lacksGeneratedValues(plan.keys)) return plan;
    await deps.generateValues(request.service, request.principal.sub, call);
    return await readPlan(request, call);
  };

  return {
    async read(request) {
      const { principal, knownEtags, expiresAtMs } = request;
      // A wait that outlasted the token would end in a 401 for a client that renews just in time.
      const waitMs = Math.min(request.waitMs, Math.max(MIN_WAIT_MS, expiresAtMs - Date.now()));
      const canWait = waitMs > 0 && knownEtags.length > 0;
      const timeout = new AbortController();
      using _timer = canWait ? setTimeout(() => timeout.abort(), waitMs) : undefined;
      const signal = canWait ? AbortSignal.any([request.signal, timeout.signal]) : timeout.signal;
      for (let { call } = request; ; call = withNewDeadline(deps.requestBudgetMs, call)) {
        using watch = canWait ? await watcher.open() : undefined;
        const { etag, service, keys, clock } = await readGeneratedPlan(request, call);
        if (keys !== undefined)
          return {
            etag,
            body: { items: await buildItems(kms, request, keys, call), clock: clock.tick, etag },
          };
        if (watch === undefined) return { etag };
        if (!(await watch.wait(service, signal))) return { etag };
        // The key may have been revoked during the wait.
        await principal.renew();
      }
    },
    [Symbol.dispose]: () => watcher[Symbol.dispose](),
  };
}

function createEventsOnlyError(service: string, cause: string): ColonnadeError {
  return new ColonnadeError(
    'forbidden',
    `this key handles only events, because ${cause}. Ask someone who may reveal the service's secrets to run "colonnade service enrol ${service}"`,
    { reason: 'events_only_key' },
  );
}

function lacksGeneratedValues(keys: readonly LayeredPillarKey[]): boolean {
  const names = new Set(keys.map(({ name }) => name));
  return keys
    .flatMap(({ layers }) => layers.filter(({ isSecret }) => isSecret).flatMap(listReadableReferences))
    .some((name) => name.startsWith(GENERATED_PILLAR_PREFIX) && !names.has(name));
}

async function buildItems(
  kms: KmsClient,
  { service, token }: ServiceRead,
  keys: readonly LayeredPillarKey[],
  call: CallContext,
): Promise<z.output<typeof zOwnPillars>['items']> {
  const records = keys.flatMap(({ layers }) => layers);
  checkSize(records);
  const plaintexts = await decryptAll(kms, token, records.filter(needsDecryption), call);
  const { pillar } = buildPillar(keys, buildMinionNameFacts(SERVICES_MASTER, service), plaintexts);
  for (const record of plaintexts.keys()) recordWorkloadRead(record);
  return keys.flatMap(({ name, layers }) => {
    const value = pillar[name];
    const winner = layers.at(-1);
    if (value === undefined || winner === undefined) return [];
    return [{ name, tgt_type: winner.tgtType, is_secret: layers.some(({ isSecret }) => isSecret), value }];
  });
}
