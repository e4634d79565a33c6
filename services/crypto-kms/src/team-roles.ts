// Team roles are stored in `team-roles/<token id>.json`, apart from the rights in `readers/` and `sign-ins/`, where a
// `reveal` right without scopes applies everywhere.
import { isDeepStrictEqual } from 'node:util';
import { ColonnadeError, int, zTeamRole } from '@colonnade/contracts';
import { type KmsStateStore, removeExpiredEntries } from '@colonnade/keyring';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { z } from 'zod';
import { type TokenRegistry, zTokenId } from './api-tokens.ts';
import type { GrantHolder } from './grants.ts';
import type { SignInRegistry } from './sign-ins.ts';

const GROUP = 'team-roles';
const format = 'colonnade-team-roles/1';

const zEntry = z.strictObject({
  format: z.literal(format),
  /** Only `team-token` counts without an entry in `readers/` or `sign-ins/`, because it has no other rights. */
  kind: z.enum(['team-token', 'mixed-token', 'sign-in']),
  sub: z.string().min(1).max(128),
  team_roles: z.array(zTeamRole).min(1),
  grant_key_hex: z.string().regex(/^[0-9a-f]{64}$/u),
  expires_at_ms: int({ min: 0 }).nullable(),
});
type Entry = z.output<typeof zEntry>;

const getFilePath = (tokenId: string) => `${GROUP}/${tokenId}.json`;

/** Extends the registry to API tokens that have team roles. */
export function withTokenTeamRoles(state: KmsStateStore, registry: TokenRegistry): TokenRegistry {
  state.open(GROUP);
  const find: TokenRegistry['find'] = async (token_id) => {
    const token = await registry.find(token_id);
    const entry = await readEntry(state, token_id);
    if (token !== undefined) return addTeamRoles(token, entry);
    if (entry?.kind !== 'team-token') return undefined;
    const { format: _, kind: __, ...holder } = entry;
    return { ...holder, token_id, rights: [], origin: 'api' };
  };
  return {
    ...registry,
    find,
    async put({ team_roles, ...token }, revive) {
      const { token_id, sub, rights, grant_key_hex, expires_at_ms } = token;
      const existing = await find(token_id);
      if (existing !== undefined && existing.grant_key_hex !== grant_key_hex)
        throw new ColonnadeError('conflict', 'the API token is registered with another key');
      if (rights.length > 0) await registry.put(token, revive);
      if (team_roles === undefined) return;
      const kind = rights.length > 0 ? 'mixed-token' : 'team-token';
      const entry: Entry = { format, kind, sub, team_roles, grant_key_hex, expires_at_ms };
      // Skip an identical write, which could resurrect a token that another process is deleting.
      if (!isDeepStrictEqual(await readEntry(state, token_id), entry))
        await state.replace(getFilePath(token_id), zEntry, entry);
    },
    async remove(tokenId) {
      const wasRegistered = await registry.remove(tokenId);
      const entry = await readEntry(state, tokenId);
      if (entry?.kind === 'sign-in' || !zTokenId.safeParse(tokenId).success) return wasRegistered;
      // A missing file may only be lost, and removing it keeps it from being written back.
      return (await state.remove(getFilePath(tokenId))) || wasRegistered;
    },
    async removeExpired(beforeMs) {
      await registry.removeExpired(beforeMs);
      await removeExpiredEntries(state, GROUP, zEntry, (entry) => hasExpired(entry, beforeMs));
    },
  };
}

/** Extends the registry to sign-ins that have team roles. */
export function withSignInTeamRoles(
  state: KmsStateStore,
  registry: SignInRegistry,
  dateGuard: DateGuard,
): SignInRegistry {
  return {
    async find(tokenId) {
      const signIn = await registry.find(tokenId);
      return signIn && addTeamRoles(signIn, await readEntry(state, tokenId));
    },
    async add({ team_roles, ...signIn }, nowMs) {
      await registry.add(signIn, nowMs);
      if (team_roles === undefined) return;
      const isOld = (entry: Entry) =>
        entry.kind === 'sign-in' && hasExpired(entry, dateGuard.trustedNowMs() ?? 0);
      await removeExpiredEntries(state, GROUP, zEntry, isOld);
      const { token_id, sub, grant_key_hex, expires_at_ms } = signIn;
      const entry: Entry = { format, kind: 'sign-in', sub, team_roles, grant_key_hex, expires_at_ms };
      await state.replace(getFilePath(token_id), zEntry, entry);
    },
    async end(tokenId) {
      if (!(await registry.end(tokenId))) return false;
      if ((await readEntry(state, tokenId)) !== undefined) await state.remove(getFilePath(tokenId));
      return true;
    },
  };
}

/** Call this after a method of the wrapped registry, which refreshes the state. */
async function readEntry(state: KmsStateStore, tokenId: string): Promise<Entry | undefined> {
  return zTokenId.safeParse(tokenId).success ? await state.read(getFilePath(tokenId), zEntry) : undefined;
}

/** Compares the keys, so that a later credential with the same ID inherits nothing from a leftover entry. */
function addTeamRoles<Holder extends GrantHolder>(holder: Holder, entry: Entry | undefined): Holder {
  return entry?.grant_key_hex === holder.grant_key_hex ? { ...holder, team_roles: entry.team_roles } : holder;
}

function hasExpired({ expires_at_ms: expiresAtMs }: Entry, beforeMs: number): boolean {
  return expiresAtMs !== null && expiresAtMs < beforeMs;
}
