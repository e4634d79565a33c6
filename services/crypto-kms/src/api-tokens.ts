import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  BOOTSTRAP_SUB,
  ColonnadeError,
  deriveGrantKey,
  GRANT_KEY_RIGHTS,
  int,
  LIMITS,
  parseApiTokenId,
  type TeamRole,
  zRoleScope,
} from '@colonnade/contracts';
import { type KmsStateStore, removeExpiredEntries } from '@colonnade/keyring';
import { readPrivateText } from '@colonnade/service-kit';
import { z } from 'zod';

export const zTokenId = z.string().regex(/^[A-Za-z0-9]{8,32}$/u);

/** An API token as this service knows it: its user, its rights here, and the key that signs its grants. */
const zRegisteredToken = z.strictObject({
  format: z.literal('colonnade-reader/1'),
  token_id: zTokenId,
  sub: z.string().min(1).max(128),
  rights: z.array(z.enum(GRANT_KEY_RIGHTS)).min(1),
  /** The scopes in which the token may reveal secrets. If absent, it may reveal anywhere. */
  reveal_scopes: z.array(zRoleScope).min(1).max(LIMITS.scopedRoles).optional(),
  grant_key_hex: z.string().regex(/^[0-9a-f]{64}$/u),
  expires_at_ms: int({ min: 0 }).nullable(),
  origin: z.enum(['bootstrap', 'api']),
  /**
   * Set when an admin deletes the bootstrap token, so that it isn't registered again on the next start. Other tokens
   * are simply removed.
   */
  deleted: z.boolean(),
});
type TokenEntry = z.output<typeof zRegisteredToken>;
/** `withTokenTeamRoles` stores the team roles. */
export type RegisteredToken = Omit<TokenEntry, 'format' | 'deleted'> & {
  team_roles?: TeamRole[] | undefined;
};

/**
 * The registry of API tokens. Each has its own file, `readers/<token id>.json`, so that processes never overwrite each
 * other's entries.
 */
export type TokenRegistry = {
  find(tokenId: string): Promise<RegisteredToken | undefined>;
  /**
   * @param revive whether to restore a deleted token
   * @throws ColonnadeError `conflict` if the token is registered with another key, or was deleted
   */
  put(token: RegisteredToken, revive?: boolean): Promise<void>;
  /** Whether any unexpired token has admin rights. */
  hasAdmin(nowMs: number): Promise<boolean>;
  /** @returns false if there was no such token */
  remove(tokenId: string): Promise<boolean>;
  /** Removes the tokens that expired before a time, except the entries that keep a bootstrap token from returning. */
  removeExpired(beforeMs: number): Promise<void>;
  /** Permanently deletes every bootstrap token. */
  retireBootstrap(): Promise<void>;
  /** Permanently deletes the earlier bootstrap tokens, provided that the registry has never seen this one. */
  replaceBootstrap(tokenId: string): Promise<void>;
};

/** @throws ColonnadeError `misconfigured` if a registry file is corrupt; nothing is modified */
export async function openTokenRegistry(state: KmsStateStore): Promise<TokenRegistry> {
  const dir = 'readers';
  state.open(dir);
  const getFilePath = (tokenId: string) => path.join(dir, `${tokenId}.json`);
  for (const name of state.list(dir)) await state.read(path.join(dir, name), zRegisteredToken);
  const read = async (tokenId: string) => {
    if (!zTokenId.safeParse(tokenId).success) return undefined;
    await state.refresh();
    return await state.read(getFilePath(tokenId), zRegisteredToken);
  };
  const retire = async (isRetired: (token: TokenEntry) => boolean) => {
    await state.refresh();
    for (const name of state.list(dir)) {
      const existing = await state.read(path.join(dir, name), zRegisteredToken);
      if (existing === undefined || !isRetired(existing) || existing.expires_at_ms === 0) continue;
      // Replace the key too, so that no later start can revive the token, whatever its settings or release.
      const tombstone = { deleted: true, expires_at_ms: 0, grant_key_hex: randomBytes(32).toString('hex') };
      await state.replace(getFilePath(existing.token_id), zRegisteredToken, { ...existing, ...tombstone });
    }
  };
  return {
    async find(tokenId) {
      const token = await read(tokenId);
      return token === undefined || token.deleted ? undefined : token;
    },
    async put(entry, revive = false) {
      const token: TokenEntry = { format: 'colonnade-reader/1', ...entry, deleted: false };
      if (await state.create(getFilePath(token.token_id), zRegisteredToken, token)) return;
      const existing = await read(token.token_id);
      if (existing === undefined || (existing.deleted && !revive))
        throw new ColonnadeError('conflict', 'the API token was deleted, and its id cannot be reused');
      if (existing.grant_key_hex !== token.grant_key_hex)
        throw new ColonnadeError('conflict', 'the API token is registered with another key');
      // Skip an identical write, which could resurrect a token that another process is deleting.
      if (!isDeepStrictEqual(existing, token))
        await state.replace(getFilePath(token.token_id), zRegisteredToken, token);
    },
    async hasAdmin(nowMs) {
      for (const name of state.list(dir)) {
        const token = await state.read(path.join(dir, name), zRegisteredToken);
        if (token === undefined || token.deleted || !token.rights.includes('admin')) continue;
        if (token.expires_at_ms === null || token.expires_at_ms > nowMs) return true;
      }
      return false;
    },
    async remove(tokenId) {
      const existing = await read(tokenId);
      if (!zTokenId.safeParse(tokenId).success || existing?.deleted) return false;
      // A missing file may only be lost, and removing it keeps it from being written back.
      if (existing === undefined || existing.origin === 'api') return state.remove(getFilePath(tokenId));
      await state.replace(getFilePath(tokenId), zRegisteredToken, { ...existing, deleted: true });
      return true;
    },
    async removeExpired(beforeMs) {
      await state.refresh();
      const isOld = ({ origin, deleted, expires_at_ms: expiresAtMs }: TokenEntry) =>
        origin === 'api' && !deleted && expiresAtMs !== null && expiresAtMs < beforeMs;
      await removeExpiredEntries(state, dir, zRegisteredToken, isOld);
    },
    retireBootstrap: () => retire(({ sub }) => sub === BOOTSTRAP_SUB),
    async replaceBootstrap(tokenId) {
      if ((await read(tokenId)) === undefined)
        await retire(({ origin, token_id: id }) => origin === 'bootstrap' && id !== tokenId);
    },
  };
}

/**
 * Registers the API token in BOOTSTRAP_TOKEN_FILE, which is the first token with reveal and admin rights. As in
 * pillar-api, a new token replaces the earlier ones, and a deleted one stays deleted as long as there is another admin.
 * @returns the token's public ID, and whether it is now registered
 * @throws ColonnadeError `misconfigured` if other users can read the file, it contains no API token, or the ID belongs
 * to another token
 */
export async function registerBootstrapToken(
  tokenRegistry: TokenRegistry,
  file: string,
): Promise<{ tokenId: string; registered: boolean }> {
  const token = readPrivateText(file, 'BOOTSTRAP_TOKEN_FILE');
  const tokenId = parseApiTokenId(token);
  if (tokenId === undefined)
    throw new ColonnadeError(
      'misconfigured',
      'BOOTSTRAP_TOKEN_FILE does not contain an API token (col_<id>_<secret>)',
    );
  const entry = {
    token_id: tokenId,
    sub: BOOTSTRAP_SUB,
    rights: ['reveal' as const, 'admin' as const],
    grant_key_hex: deriveGrantKey(token).toString('hex'),
    expires_at_ms: null,
    origin: 'bootstrap' as const,
  };
  // This comes first, because the next start wouldn't repeat it once the token is registered.
  await tokenRegistry.replaceBootstrap(tokenId);
  const revive = !(await tokenRegistry.hasAdmin(Date.now()));
  try {
    await tokenRegistry.put(entry, revive);
    return { tokenId, registered: true };
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.code !== 'conflict') throw error;
    if ((await tokenRegistry.find(tokenId)) === undefined) return { tokenId, registered: false };
    throw new ColonnadeError(
      'misconfigured',
      'the token in BOOTSTRAP_TOKEN_FILE has the same id as another registered token',
    );
  }
}
