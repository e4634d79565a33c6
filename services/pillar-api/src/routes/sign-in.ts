import { ColonnadeError, LIMITS, type SignInSettings, toColonnadeError } from '@colonnade/contracts';
import { type LoggedClaims, PersonWithoutRole, signInNotConfiguredError } from '@colonnade/identity';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { dropApprovals } from '../approvals/withdraw.ts';
import { isSameIdentity } from '../auth/person.ts';
import {
  type DecodedOperationPart,
  implement,
  implementOpen,
  type OpenRoute,
  type Route,
} from '../http/route.ts';
import { endSignIns, signIn } from '../identity/sign-ins.ts';
import type { RouteDeps } from './deps.ts';
import { toTokenView } from './views.ts';

/** The polling interval to use if the issuer does not specify one (RFC 8628). */
const DEVICE_INTERVAL_S = 5;

export function signInRoutes(deps: RouteDeps): readonly (Route | OpenRoute)[] {
  const { signInSettings: settings } = deps;
  const rates = createRateLimiter({ perMinute: LIMITS.signInsPerMinute, burst: LIMITS.signInsPerMinute });
  return [
    implementOpen(
      'GET /sign-in',
      rates,
      async ({ query: { redirect_uri, state = '', code_challenge = '' } }) => {
        const authorization_url =
          redirect_uri === undefined
            ? null
            : await requireRelyingParty(deps).buildAuthorizationUrl(redirect_uri, state, code_challenge);
        return {
          body: { methods: listSignInMethods(settings), audience: settings?.url ?? null, authorization_url },
        };
      },
    ),
    implementOpen('POST /sign-in/device', rates, async ({ body }) => {
      const deviceFlow = await requireRelyingParty(deps).startDevice(body.code_challenge);
      const {
        device_code,
        user_code,
        verification_uri,
        expires_in,
        interval = DEVICE_INTERVAL_S,
      } = deviceFlow;
      const times = { expires_in_s: Math.floor(expires_in), interval_s: Math.ceil(interval) };
      return { body: { device_code, user_code, verification_uri, ...times } };
    }),
    implementOpen('POST /sign-in', rates, async ({ body, call }) => {
      const proof = await resolveProof(deps, body);
      if ('pending' in proof) return { status: 202, body: proof };
      const seenClaims: LoggedClaims = {};
      const { token, record } = await signIn(deps, proof, body.ci ?? null, call, seenClaims).catch(
        async (error) => {
          const reason = toColonnadeError(error).message;
          deps.telemetry.signInFailed({ requestId: call.auditID, rule: body.ci, why: reason, ...seenClaims });
          // No newer sign-in will show that their groups are gone.
          if (error instanceof PersonWithoutRole)
            await dropApprovals(deps.estate, 'pillar-api', ({ identity }) =>
              isSameIdentity(identity, error.identity),
            );
          throw error;
        },
      );
      return { body: { ...toTokenView(record), token }, location: `/tokens/${record.id}`, signIn: record };
    }),
    implement('DELETE /sign-in', async ({ principal, call }) => {
      if (principal.signIn === undefined)
        throw new ColonnadeError(
          'conflict',
          'this token is not a sign-in: ask an admin to delete or revoke it',
        );
      await endSignIns(deps, principal, [principal.signIn], call);
      return {};
    }),
  ];
}

function listSignInMethods(settings: SignInSettings | undefined) {
  const isOffered = {
    browser: settings?.people !== undefined,
    device: settings?.people?.device,
    ci: settings !== undefined && settings.ci.length > 0,
  };
  return (['browser', 'device', 'ci'] as const).filter((method) => isOffered[method]);
}

function requireRelyingParty({ relyingParty }: RouteDeps) {
  if (relyingParty === undefined) throw signInNotConfiguredError('sign-in for people');
  return relyingParty;
}

/**
 * Returns the token that proves the caller's identity. A CI job supplies its own, but a person's ID token is always
 * fetched from the issuer.
 */
async function resolveProof(deps: RouteDeps, body: DecodedOperationPart<'POST /sign-in', 'body'>) {
  const { token, callback_url, device_code = '', verifier = '' } = body;
  if (token !== undefined) return { token };
  if (callback_url !== undefined)
    return await requireRelyingParty(deps).finishBrowser(callback_url, verifier);
  return await requireRelyingParty(deps).finishDevice(device_code, verifier);
}
