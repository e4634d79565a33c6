import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import type { ApiClient, BridgeClient } from '@colonnade/embedded';
import { importRecords } from './bench-stack.ts';

export const LOOKUP_MASTER = 'm1';
const COLLECTION = `${LOOKUP_MASTER}.secrets`;

export const getSecretValue = (name: string): string => `the secret ${name}`;

export function buildLookupSecret(name: string) {
  return {
    tgt_type: 'collection',
    collection_id: COLLECTION,
    name: LOOKUP_PILLAR_PREFIX + name,
    outline: { '!secret': getSecretValue(name) },
    hidden: true,
  };
}

/** Stores the secrets as `move_secrets` does, in a collection that has all of the master's minions. */
export async function fillLookupEstate(
  api: ApiClient,
  secrets: readonly string[],
  minions: readonly string[],
): Promise<void> {
  await api.call('POST', '/collections', { id: COLLECTION, name: COLLECTION });
  const rule = { field: 'master', op: 'eq', value: LOOKUP_MASTER };
  await api.call('PUT', `/collections/${COLLECTION}/rule`, rule, { 'if-match': '*' });
  await importRecords(api, [
    ...secrets.map((name) => ({ kind: 'pillar', ...buildLookupSecret(name) })),
    ...minions.map((id) => ({ kind: 'minion', master: LOOKUP_MASTER, id })),
  ]);
}

/** Asks for the secrets in one request, as the module does once it knows which ones a minion uses. */
export function requestSecrets(
  bridge: BridgeClient,
  minionId: string,
  [secret = '', ...others]: readonly string[],
  ttlMs: number,
) {
  const expectedSecrets = others.map((name) => ({ name, env: 'base' }));
  const lookups = { secret, saltenv: 'base', ...(others.length > 0 && { expectedSecrets }) };
  return bridge.requestPillar({ minionId, pillarenv: 'auto', ttlMs, ...lookups });
}
