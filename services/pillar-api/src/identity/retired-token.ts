// What `retire_bootstrap_token` does to the store. A retired token keeps its id, so that no start registers it again,
// whatever its settings or its release.
import type { Auditor } from '@colonnade/audit';
import { BOOTSTRAP_SUB, ColonnadeError } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';
import { isSignIn } from '../auth/api-token.ts';
import { isRevocation } from '../auth/revocations.ts';

/** Marks the retirement in a store without a bootstrap token: an admin may have deleted it. No token can have this id. */
const MARK = 'retired.bootstrap';

const isOfBootstrap = (token: ApiTokenRecord) =>
  token.sub === BOOTSTRAP_SUB && !isSignIn(token) && !isRevocation(token);

/** Whether a record is what is left of a bootstrap token. */
export const isRetired = (token: ApiTokenRecord): boolean => isOfBootstrap(token) && token.hash === '';

/**
 * Takes hash and roles from every bootstrap token, also from those that a restore has brought back.
 * @returns their ids
 * @throws ColonnadeError of the store
 */
export async function retireBootstrapTokens(
  store: Pick<EstateStore, 'listTokens' | 'write'>,
): Promise<string[]> {
  const tokens = (await store.listTokens()).filter(isOfBootstrap);
  const put = (id: string, expect: 'absent' | undefined) => {
    const atMs = Date.now();
    const times = { createdAtMs: atMs, expiresAtMs: atMs, lastUsedAtMs: undefined };
    const record = { id, hash: '', sub: BOOTSTRAP_SUB, roles: [], scopedRoles: [], ...times };
    return store.write({
      mutations: [{ kind: 'token.put', expect, record }],
      events: [],
      by: 'pillar-api',
      atMs,
    });
  };
  if (tokens.length === 0)
    await put(MARK, 'absent').catch((thrown: unknown) => {
      // Another process on the same store was faster.
      if (!(thrown instanceof ColonnadeError && thrown.code === 'already_exists')) throw thrown;
    });
  const ids = tokens.filter((token) => !isRetired(token)).map(({ id }) => id);
  for (const id of ids) await put(id, undefined);
  return ids;
}

/** The records follow the change, because a token must not outlive its retirement while the audit stream is away. */
export async function recordRetired(auditor: Auditor, ids: readonly string[]): Promise<void> {
  for (const name of ids) {
    const span = auditor.begin({
      verb: 'delete',
      requestURI: `/tokens/${name}`,
      user: { username: BOOTSTRAP_SUB, groups: ['pillar-api'] },
      objectRef: { resource: 'tokens', name, subresource: 'bootstrap' },
    });
    await span.complete({ code: 200 });
  }
}
