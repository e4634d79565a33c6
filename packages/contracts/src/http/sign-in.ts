import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { zCiRuleName } from '../identity/sign-in-settings.ts';
import { LIMITS } from '../limits.ts';
import { secretField } from './common.ts';
import { defineOperation } from './operation.ts';
import { zTokenCreated } from './tokens.ts';

/** RFC 7636. The challenge is the SHA-256 of the verifier, as base64url. */
const zVerifier = z
  .string()
  .regex(/^[\w.~-]{43,128}$/u, 'must be 43–128 characters from A–Z a–z 0–9 . _ ~ -');
const zChallenge = z.string().regex(/^[\w-]{43}$/u, 'must be a SHA-256 hash in base64url');
const zProof = z.string().min(1, 'is empty').max(LIMITS.oidcTokenChars, 'is too long');

/** Builds a check that an object has exactly the fields of one of these forms. */
function createFieldSetCheck(forms: readonly (readonly string[])[]) {
  return (input: object) => {
    const names = Object.keys(input);
    return forms.some((form) => form.length === names.length && form.every((name) => names.includes(name)));
  };
}

const zSignInQuery = z
  .strictObject({
    redirect_uri: z.string().max(1024).optional(),
    state: z.string().min(1).max(256).optional(),
    code_challenge: zChallenge.optional(),
  })
  .refine(
    createFieldSetCheck([[], ['redirect_uri', 'state', 'code_challenge']]),
    'redirect_uri, state and code_challenge must be given together or not at all',
  );

const zSignInOptions = z.strictObject({
  methods: z.array(z.enum(['browser', 'device', 'ci'])),
  /** The `aud` claim that a platform's token must have. Null without SIGN_IN_FILE. */
  audience: z.string().nullable(),
  /** Where to send the browser. Null without `redirect_uri`. */
  authorization_url: z.string().nullable(),
});

const zDeviceCode = z.strictObject({
  device_code: secretField(z.string()),
  user_code: secretField(z.string()),
  verification_uri: z.string(),
  expires_in_s: int(),
  /** How long to wait between requests to `POST /sign-in`. */
  interval_s: int(),
});

const zSignIn = z
  .strictObject({
    callback_url: secretField(zProof).optional(),
    device_code: secretField(zProof).optional(),
    verifier: secretField(zVerifier).optional(),
    ci: zCiRuleName.optional(),
    token: secretField(zProof).optional(),
  })
  .refine(
    createFieldSetCheck([
      ['callback_url', 'verifier'],
      ['device_code', 'verifier'],
      ['ci', 'token'],
    ]),
    'give callback_url and verifier, or device_code and verifier, or ci and token',
  );

/** The user has not confirmed the device code yet. After `slow_down`, wait five seconds longer between requests. */
const zSignInPending = z.strictObject({ pending: z.enum(['authorization_pending', 'slow_down']) });
export type SignInPending = z.infer<typeof zSignInPending>;

const CHALLENGE_DESCRIPTION = 'The SHA-256 hash of the PKCE verifier, in base64url.';

export const SIGN_IN_OPERATIONS = [
  defineOperation('GET /sign-in', {
    summary: 'Shows the available sign-in methods, and where to send a browser',
    permission: 'anonymous',
    scope: 'none',
    team: 'public',
    query: zSignInQuery,
    answer: zSignInOptions,
    fields: {
      redirect_uri:
        'Where the issuer sends the browser back: `URL/console/` or `http://127.0.0.1:PORT/callback`.',
      state: 'A random string. The client must check that it is returned unchanged.',
      code_challenge: CHALLENGE_DESCRIPTION,
    },
  }),
  defineOperation('POST /sign-in/device', {
    summary: 'Starts a sign-in with a code that the user enters on another device',
    permission: 'anonymous',
    scope: 'none',
    team: 'public',
    idempotency: 'refused',
    body: z.strictObject({ code_challenge: zChallenge }),
    answer: zDeviceCode,
    fields: { code_challenge: CHALLENGE_DESCRIPTION },
    example: { body: { code_challenge: 'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM' }, refused: 409 },
  }),
  defineOperation('POST /sign-in', {
    summary:
      "Exchanges an issuer's response for a short-lived API token. Returns 202 while a device code is pending",
    permission: 'anonymous',
    scope: 'none',
    team: 'public',
    idempotency: 'refused',
    body: zSignIn,
    answer: z.union([zTokenCreated, zSignInPending]),
    status: 201,
    otherStatus: 202,
    fields: {
      callback_url: 'The full URL that the issuer redirected the browser to.',
      device_code: 'From `POST /sign-in/device`.',
      verifier: 'The PKCE verifier, for `callback_url` or `device_code`.',
      ci: 'The name of a CI rule.',
      token: "The job's token from its CI platform. Used with `ci`.",
    },
    example: { body: { ci: 'estate', token: 'eyJ…' }, refused: 409 },
  }),
  defineOperation('DELETE /sign-in', {
    summary: 'Signs the caller out',
    permission: 'self:read',
    scope: 'none',
    team: 'public',
    example: { refused: 409 },
  }),
] as const;
