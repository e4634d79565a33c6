// Applies `retire_bootstrap_token` to the store. A retired token's record keeps its ID, so that no process registers
// the token again at startup, whatever its settings or release.
import type { Auditor } from '@colonnade/audit';
import { BOOTSTRAP_SUB, ColonnadeError } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';
import { isSignIn, type TokenDraft } from '../auth/api-token.ts';
import { isRevocation } from '../auth/revocations.ts';

/**
 * The ID of a placeholder record that marks the retirement if the store has no bootstrap token, for example because an
 * admin deleted it. No real token can have this ID.
 */
const RETIREMENT_MARKER_ID = 'retired.bootstrap';

const isBootstrapToken = (token: ApiTokenRecord) =>
  token.sub === BOOTSTRAP_SUB && !isSignIn(token) && !isRevocation(token);

export const isRetiredBootstrapToken = (token: ApiTokenRecord): boolean =>
  isBootstrapToken(token) && token.hash === '';

export function buildRetiredRecord(id: string, atMs: number): TokenDraft {
  const times = { createdAtMs: atMs, expiresAtMs: atMs, lastUsedAtMs: undefined };
  return { id, hash: '', sub: BOOTSTRAP_SUB, roles: [], scopedRoles: [], ...times };
}

/** Whether the token came from BOOTSTRAP_TOKEN_FILE. One that an admin created under the same name has `makers`. */
export const isFromBootstrapFile = (token: ApiTokenRecord): boolean =>
  isBootstrapToken(token) && token.hash !== '' && token.makers === undefined;

/**
 * Removes the hash and roles from every bootstrap token, including any that a restore brought back.
 * @returns the IDs of the newly retired tokens
 * @throws ColonnadeError if the store fails
 */
export async function retireBootstrapTokens(
  store: Pick<EstateStore, 'listTokens' | 'write'>,
): Promise<string[]> {
  const tokens = (await store.listTokens()).filter(isBootstrapToken);
  const put = (id: string, expect: 'absent' | undefined) => {
    const atMs = Date.now();
    return store.write({
      mutations: [{ kind: 'token.put', expect, record: buildRetiredRecord(id, atMs) }],
      events: [],
      by: 'pillar-api',
      atMs,
    });
  };
  if (tokens.length === 0)
    await put(RETIREMENT_MARKER_ID, 'absent').catch((error: unknown) => {
      // Another process on the same store got there first.
      if (!(error instanceof ColonnadeError && error.code === 'already_exists')) throw error;
    });
  const ids = tokens.filter((token) => !isRetiredBootstrapToken(token)).map(({ id }) => id);
  for (const id of ids) await put(id, undefined);
  return ids;
}

/**
 * Audits the retirement. This happens after the change, so that an audit outage cannot keep a retired token working.
 */
export async function auditRetiredTokens(auditor: Auditor, ids: readonly string[]): Promise<void> {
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
