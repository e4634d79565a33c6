import { parseEventSubject } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import type { HealthQueries } from '@colonnade/health';
import { isForceExpired, isSignIn, isTokenLive } from '../auth/api-token.ts';
import { iterateRows } from '../estate/estate.ts';
import { hasExpired, readCredentialMetadata, recordCredentialMetadata } from '../identity/credentials.ts';
import { createLostRefreshFinder } from '../minions/states/lost-refreshes.ts';
import { createUnplacedCheck } from '../minions/unplaced.ts';
import { hasPatternForService } from '../subscriptions/readers.ts';
import { readSubscribers } from '../subscriptions/subscriber.ts';
import { sampleBytesAfter } from './backlogs.ts';
import { createBrokenReferenceCheck } from './broken-references.ts';
import type { HealthSources } from './evidence.ts';
import { createFaultyLookupSecretFinder } from './faulty-lookup-secrets.ts';
import { findReplacedInboxes } from './replaced-inboxes.ts';
import { createExportStoppedMinionFinder } from './stopped-minions.ts';
import { readTokenExpiries } from './token-expiry.ts';
import { createUnreadableSecretFinder } from './unreadable-secrets.ts';

/** Call this once, because some queries remember their last result. */
export function createHealthQueries(sources: HealthSources): HealthQueries {
  const { store, bus, references, telemetry } = sources;
  return {
    readTokenExpiries: () => readTokenExpiries(store),
    findTokensUsedAfterExpiry: async () => (await store.listTokens()).filter(isUsedAfterExpiry),
    countSignIns: async () =>
      (await store.listTokens()).filter((token) => isSignIn(token) && isTokenLive(token, Date.now())).length,
    readValidCredentials: async (ids) =>
      (await readCredentialMetadata(store, ids)).filter((credential) => !hasExpired(credential)),
    recordMasterTokenUse: (use) => void recordCredentialMetadata(store, telemetry, { ...use, kind: 'token' }),
    iterateServices: () => iterateRows(store.listServices),
    listSubscriptions: async () => [...(await readSubscribers(store)).values()],
    findBrokenReferences: createBrokenReferenceCheck(store, references),
    findLostRefreshes: createLostRefreshFinder(sources),
    findUnplacedMinions: createUnplacedCheck(sources),
    findStoppedMinions: createExportStoppedMinionFinder(sources),
    findFaultyLookupSecrets: createFaultyLookupSecretFinder(store),
    findUnreadableSecrets: createUnreadableSecretFinder(sources),
    findReplacedInboxes: (inboxes) => findReplacedInboxes(store, inboxes),
    estimateKeptBytes: (stream, afterSeq, patterns) =>
      sampleBytesAfter(bus, stream, afterSeq, (subject) =>
        hasPatternForService(patterns, parseEventSubject(subject).service ?? ''),
      ),
  };
}

function isUsedAfterExpiry(token: ApiTokenRecord): boolean {
  if (isSignIn(token) || isForceExpired(token)) return false;
  return !isTokenLive(token, Math.min(token.lastUsedAtMs ?? 0, Date.now()));
}
