import { z } from 'zod';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { zCiRuleName } from '../identity/sign-in-settings.ts';
import { LIMITS } from '../limits.ts';
import { defineGrantedEndpoint, zGrant } from './grant.ts';

/** The fields that describe a new sign-in's API token to crypto-kms. */
const NEW_TOKEN_FIELDS = {
  token_id: z.string().regex(/^[0-9a-f]{32}$/u),
  grant_key_hex: z.string().regex(/^[0-9a-f]{64}$/u),
};

/**
 * Registers a sign-in. crypto-kms verifies the issuer's token itself, and takes the name, permissions and lifetime from
 * its own SIGN_IN_FILE. The response is empty, because pillar-api must not rely on it.
 */
export const kmsSignIn = defineEndpoint({
  subject: buildSubject('kms', 'sign-in.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    proof: z.string().min(1).max(LIMITS.oidcTokenChars),
    /** The CI rule that the proof must match, or null if the proof is a person's ID token. */
    rule: zCiRuleName.nullable(),
    ...NEW_TOKEN_FIELDS,
    /** For the issuer's UserInfo endpoint. It is sent only if the ID token lacks a claim. */
    access_token: z.string().min(1).max(LIMITS.oidcTokenChars).optional(),
  }),
  response: z.strictObject({}),
});

/**
 * Registers a short-lived sign-in that inherits the permissions of the API token that signed the grant. It keeps them
 * only as long as that token does.
 */
export const kmsTradeTokenForSignIn = defineGrantedEndpoint({
  subject: buildSubject('kms', 'sign-in-trade.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'sign-in.trade',
  request: z.strictObject({ grant: zGrant, ...NEW_TOKEN_FIELDS }),
  response: z.strictObject({}),
});
