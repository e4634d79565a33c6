// A key keeps the rights that its creator had, and they may have kept the key after losing those rights. So before the
// key gets a new scope, its creator is judged by what they may do now.

import {
  type CallContext,
  ColonnadeError,
  may,
  type ReadingKey,
  type Rights,
  serviceTarget,
  type Teams,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { isTokenLive } from '../auth/api-token.ts';
import { computeRights, type Principal } from '../auth/authenticate.ts';
import { getKeyRights, toCollectionPlace } from '../auth/reading-keys.ts';
import type { KmsClient } from '../kms/kms.ts';
import { findKeysByService, type ServiceScopeChange } from './checks/service-scopes.ts';

export type KeyCreatorDeps = {
  store: EstateStore;
  kms: Pick<KmsClient, 'findReadingKeys'>;
  teams: Teams | undefined;
};

/** @throws ColonnadeError `conflict` if a key would gain a scope, but its creator has no credential that reveals it */
export async function requireCurrentKeyCreators(
  deps: KeyCreatorDeps,
  giver: Pick<Principal, 'sub' | 'access'>,
  changes: readonly ServiceScopeChange[],
  startLookup: () => CallContext,
): Promise<void> {
  const { store, teams } = deps;
  const widened = changes.filter(canWidenKeys);
  const keys = await findKeysByService(deps, widened, startLookup);
  if (keys.size === 0) return;
  // A sign-in that was obtained with an API token has no rights of its own.
  const tokens = Map.groupBy(
    (await store.listTokens()).filter(
      (token) => token.parentId === undefined && isTokenLive(token, Date.now()),
    ),
    ({ sub }) => sub,
  );
  const listCurrentRights = (sub: string): Rights[] => [
    ...(giver.sub === sub ? [giver.access] : []),
    ...(tokens.get(sub) ?? []).map((token) => computeRights(token, store, teams).access),
  ];
  const stale = widened.flatMap((change) =>
    (keys.get(change.service) ?? []).filter((key) =>
      outgrowsCreator(getKeyRights(key, teams), listCurrentRights(key.creator), change),
    ),
  );
  if (stale.length > 0) throw createRefusal(stale, giver.access);
}

/** A collection that moves can come under a key's roles even if the service already has its new ancestors. */
function canWidenKeys({ isNew, gained, before, after }: ServiceScopeChange): boolean {
  const hasNewAncestor = (id: string) =>
    after.getBranch(id).some((ancestor) => !before.getBranch(id).includes(ancestor));
  return isNew || gained.length > 0 || after.collections.some(hasNewAncestor);
}

/** A key that another scope has stopped counts too, because it reads again once that scope is removed. */
function outgrowsCreator(
  keyRights: Rights,
  creatorRights: readonly Rights[],
  { service, isNew, gained, before, after }: ServiceScopeChange,
): boolean {
  const covers = (id: string, { getBranch } = after) =>
    may(keyRights, 'secret:reveal', toCollectionPlace(id), getBranch);
  const collections = after.collections.filter((id) => covers(id));
  const ownScope = [serviceTarget(service)].filter((place) =>
    may(keyRights, 'secret:reveal', place, after.getBranch),
  );
  const gainsScope =
    (isNew && ownScope.length > 0) || collections.some((id) => gained.includes(id) || !covers(id, before));
  const places = [...ownScope, ...collections.map(toCollectionPlace)];
  return (
    gainsScope &&
    !creatorRights.some((rights) =>
      places.every((place) => may(rights, 'secret:reveal', place, after.getBranch)),
    )
  );
}

function createRefusal(keys: readonly ReadingKey[], giver: Rights): ColonnadeError {
  const steps = keys.map(({ service, sid, creator }) =>
    may(giver, 'estate:read', { service }, (id) => [id])
      ? `for the key that ${creator} created, run "colonnade service unenrol ${service} ${sid}"`
      : "for services that you can't see, ask an admin to make this change",
  );
  return new ColonnadeError(
    'conflict',
    `a service's key would read a new scope, but its creator has no valid token or sign-in that may reveal the service's secrets. Have them sign in again, or replace the key and revoke it: ${[...new Set(steps)].join('; ')}`,
  );
}
