import { ColonnadeError, GRANT_KEY_RIGHTS, int, LIMITS, zRoleScope } from '@colonnade/contracts';
import { ROOT_KEY_SUB } from '@colonnade/identity';
import { type KmsStateStore, removeExpiredEntries } from '@colonnade/keyring';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { z } from 'zod';
import type { TokenRegistry } from './api-tokens.ts';
import type { GrantHolder } from './grants.ts';

const GROUP = 'sign-ins';
const ID = /^[0-9a-f]{32}$/u;

const zSignIn = z.strictObject({
  format: z.literal('colonnade-sign-in/1'),
  token_id: z.string().regex(ID),
  sub: z.string().min(1).max(128),
  /** A `traded` sign-in was created from the API token `parent_id`, and has that token's rights. */
  kind: z.enum(['person', 'ci', 'traded']),
  parent_id: z.string().optional(),
  rights: z.array(z.enum(GRANT_KEY_RIGHTS)),
  /** The scopes in which the sign-in may reveal secrets. If absent, it may reveal anywhere. */
  reveal_scopes: z.array(zRoleScope).min(1).optional(),
  grant_key_hex: z.string().regex(/^[0-9a-f]{64}$/u),
  expires_at_ms: int({ min: 0 }),
  ended: z.boolean(),
});
type SignIn = z.output<typeof zSignIn>;

/** Sign-ins are stored as `sign-ins/<token id>.json`, apart from the API tokens in `readers/`. */
export type SignInRegistry = {
  /** Returns the holder of a sign-in, or undefined if there is none or it has been ended. */
  find(tokenId: string): Promise<GrantHolder | undefined>;
  /**
   * Adds a sign-in and removes expired ones.
   * @throws ColonnadeError `unauthorized` if the ID was already used, or `rate_limited`
   */
  add(
    signIn: Omit<SignIn, 'format' | 'ended'> & Pick<GrantHolder, 'team_roles'>,
    nowMs: number,
  ): Promise<void>;
  /** @returns false if there was no such sign-in */
  end(tokenId: string): Promise<boolean>;
};

export function openSignInRegistry(
  state: KmsStateStore,
  tokenRegistry: Pick<TokenRegistry, 'find'>,
  dateGuard: DateGuard,
): SignInRegistry {
  state.open(GROUP);
  const getFilePath = (tokenId: string) => `${GROUP}/${tokenId}.json`;
  const readLive = async (tokenId: string) => {
    if (!ID.test(tokenId)) return undefined;
    await state.refresh();
    const signIn = await state.read(getFilePath(tokenId), zSignIn);
    return signIn?.ended ? undefined : signIn;
  };
  return {
    async find(tokenId) {
      const signIn = await readLive(tokenId);
      if (signIn?.parent_id === undefined) return signIn && { ...signIn, isSignIn: true };
      const parent = await tokenRegistry.find(signIn.parent_id);
      if (parent === undefined) return undefined;
      const expires_at_ms = Math.min(signIn.expires_at_ms, parent.expires_at_ms ?? Number.POSITIVE_INFINITY);
      return {
        ...parent,
        token_id: tokenId,
        grant_key_hex: signIn.grant_key_hex,
        expires_at_ms,
        isSignIn: true,
      };
    },
    async add(signIn, nowMs) {
      await pruneAndEnforceLimits(state, signIn.sub, nowMs, dateGuard);
      const entry: SignIn = { format: 'colonnade-sign-in/1', ...signIn, ended: false };
      const isApiToken = (await tokenRegistry.find(entry.token_id)) !== undefined;
      if (isApiToken || !(await state.create(getFilePath(entry.token_id), zSignIn, entry)))
        throw new ColonnadeError('unauthorized', 'this sign-in was used already: sign in again');
    },
    async end(tokenId) {
      const signIn = await readLive(tokenId);
      if (signIn === undefined) return false;
      if (signIn.kind !== 'person' && signIn.sub !== ROOT_KEY_SUB)
        return await state.remove(getFilePath(tokenId));
      // Keep the entry until it expires, or the proof used to sign in could be replayed.
      await state.replace(getFilePath(tokenId), zSignIn, { ...signIn, ended: true });
      return true;
    },
  };
}

/**
 * Removes expired sign-ins and enforces the limits, because the whole state must fit in one message.
 * @throws ColonnadeError `rate_limited`
 */
async function pruneAndEnforceLimits(
  state: KmsStateStore,
  sub: string,
  nowMs: number,
  dateGuard: DateGuard,
): Promise<void> {
  await state.refresh();
  const canRemove = dateGuard.trustedNowMs() !== undefined || state.list(GROUP).length >= LIMITS.signIns;
  const unexpired: SignIn[] = [];
  await removeExpiredEntries(state, GROUP, zSignIn, (signIn) => {
    if (signIn.expires_at_ms <= nowMs) return canRemove;
    unexpired.push(signIn);
    return false;
  });
  if (unexpired.filter((signIn) => signIn.sub === sub && !signIn.ended).length >= LIMITS.signInsPerName) {
    const reason = `this name has ${LIMITS.signInsPerName} sign-ins`;
    throw new ColonnadeError(
      'rate_limited',
      `${reason}: end one with "colonnade logout", or wait until one expires`,
    );
  }
  // Otherwise one person could fill the state by signing in and out, and lock everyone else out.
  if (unexpired.filter((signIn) => signIn.sub === sub).length >= LIMITS.signInsKeptPerName) {
    const reason = `this name has signed in ${LIMITS.signInsKeptPerName} times`;
    throw new ColonnadeError('rate_limited', `${reason}: wait until one of these sign-ins expires`);
  }
  // The root key is exempt, so that other sign-ins can never block recovery.
  if (unexpired.length >= LIMITS.signIns && sub !== ROOT_KEY_SUB) {
    const reason = `crypto-kms holds ${LIMITS.signIns} sign-ins`;
    throw new ColonnadeError('rate_limited', `${reason}: wait until some expire, and lower life_s`);
  }
}
