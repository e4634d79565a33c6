// The admin token of BOOTSTRAP_TOKEN_FILE.
import type { Auditor } from '@colonnade/audit';
import { apiTokenId, BOOTSTRAP_SUB, ColonnadeError, startCall } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { readPrivateText } from '@colonnade/service-kit';
import { hashToken, isLiveAdmin } from '../auth/api-token.ts';
import type { Kms } from '../kms/kms.ts';
import type { Events } from '../telemetry.ts';

type Parts = {
  store: Pick<EstateStore, 'getToken' | 'listTokens' | 'write'>;
  /** BOOTSTRAP_TOKEN_FILE */
  file: string | undefined;
  events: Pick<Events, 'bootstrapped'>;
};

const ASK_MS = 5000;

/**
 * Registers the token when no admin token is valid: at first start, and when the last one has expired.
 * @throws ColonnadeError `misconfigured`
 */
export async function registerFirstAdmin(parts: Parts): Promise<void> {
  if (parts.file === undefined) return;
  const nowMs = Date.now();
  if ((await parts.store.listTokens()).some((token) => isLiveAdmin(token, nowMs))) return;
  await register(parts, readToken(parts.file));
}

/**
 * Registers a new token beside the other admins, as after a restore without the old one. crypto-kms must have read it
 * from its own file too. crypto-kms remembers a deletion, so a token that an admin deleted stays deleted.
 * @returns false while crypto-kms does not know the token: it may restart later than this process
 * @throws ColonnadeError if crypto-kms, the store or the audit stream does not answer
 */
export async function registerNewAdmin(
  parts: Parts & { kms: Pick<Kms, 'hasBootstrap'>; auditor: Auditor },
): Promise<boolean> {
  const read = parts.file === undefined ? undefined : findToken(parts.file);
  if (read === undefined || (await parts.store.getToken(read.id)) !== undefined) return true;
  if (!(await parts.kms.hasBootstrap(read.id, startCall(ASK_MS)))) return false;
  const span = parts.auditor.begin({
    verb: 'create',
    requestURI: '/tokens',
    user: { username: BOOTSTRAP_SUB, groups: ['pillar-api'] },
    objectRef: { resource: 'tokens', name: read.id, subresource: 'bootstrap' },
  });
  // The record comes first, so that no admin is made without one.
  await span.complete({ code: 201 });
  await register(parts, read);
  return true;
}

function readToken(file: string): { id: string; token: string } {
  const token = readPrivateText(file, 'BOOTSTRAP_TOKEN_FILE');
  const id = apiTokenId(token);
  if (id !== undefined) return { id, token };
  throw new ColonnadeError(
    'misconfigured',
    `${file} holds no API token of the form col_<id>_<43 characters>`,
  );
}

/** An installation that has an admin runs without the file. */
function findToken(file: string): ReturnType<typeof readToken> | undefined {
  try {
    return readToken(file);
  } catch {
    return undefined;
  }
}

async function register(
  { store, events }: Parts,
  { id, token }: ReturnType<typeof readToken>,
): Promise<void> {
  const nowMs = Date.now();
  const record = {
    id,
    hash: hashToken(token),
    sub: BOOTSTRAP_SUB,
    roles: ['admin'],
    scopedRoles: [],
    createdAtMs: nowMs,
    expiresAtMs: undefined,
    lastUsedAtMs: undefined,
  } as const;
  const mutations = [{ kind: 'token.put', expect: 'absent', record }] as const;
  try {
    await store.write({ mutations, events: [], by: BOOTSTRAP_SUB, atMs: nowMs });
    events.bootstrapped({ tokenId: id });
  } catch (thrown) {
    // Another process on the same store was faster.
    if (!(thrown instanceof ColonnadeError && thrown.code === 'already_exists')) throw thrown;
  }
}
