import { createHash, createHmac } from 'node:crypto';
import { z } from 'zod';
import { encode } from '../bus/codec.ts';
import { defineEndpoint, type Endpoint, GRANT_ACTIONS, type GrantAction } from '../bus/endpoints.ts';

export const GRANT_AUDIENCE = 'crypto-kms';
export const GRANT_LIFETIME_S = 30;

/**
 * The claims of a grant, which is a single-use (`jti`) HS256 JWT. Its `kid` is the ID of the user's API token, and its
 * key comes from `deriveGrantKey`. `res` ties the grant to one request; see `computeGrantRequestDigest`.
 */
export const zGrantClaims = z.object({
  aud: z.literal(GRANT_AUDIENCE),
  sub: z.string().min(1),
  act: z.enum(GRANT_ACTIONS),
  res: z.string().min(1).max(8192),
  jti: z.string().min(16).max(64),
});
export const zGrant = z.string().min(1).max(16384);

export type GrantedEndpoint<Req extends z.ZodType = z.ZodType, Res extends z.ZodType = z.ZodType> = Endpoint<
  Req,
  Res
> & { grant: GrantAction };

/** Like `defineEndpoint`, for an endpoint whose request must carry a `grant`. */
export function defineGrantedEndpoint<Req extends z.ZodType, Res extends z.ZodType>(
  endpoint: Omit<GrantedEndpoint<Req, Res>, 'name'>,
): GrantedEndpoint<Req, Res> {
  return { ...defineEndpoint(endpoint), grant: endpoint.grant };
}

export type RequestWithoutGrant<Req extends z.ZodType> = OmitGrant<z.output<Req>>;
/** Distributes over a union of requests. */
type OmitGrant<Request> = Request extends unknown ? Omit<Request, 'grant'> : never;

/**
 * Derives the key that signs an API token's grants. This lets crypto-kms verify a grant without ever seeing the token,
 * and keeps pillar-api from creating one after the request that carried the token has ended.
 * @returns 32 bytes
 */
export function deriveGrantKey(apiToken: string): Buffer {
  return createHmac('sha256', apiToken).update('colonnade/grant/v1').digest();
}

/**
 * Computes a grant's `res` claim, a digest of the endpoint and the entire request. An intercepted grant therefore
 * cannot be used for another key or encrypted value, more permissions or a longer lifetime.
 * @param message any grant in it is ignored
 */
export function computeGrantRequestDigest<Req extends z.ZodType>(
  endpoint: Pick<GrantedEndpoint<Req>, 'subject' | 'request'>,
  message: RequestWithoutGrant<Req>,
): string {
  // The schema requires a grant, and any value will do.
  const request = { ...message, grant: '-' } as z.output<Req>;
  const digest = createHash('sha256')
    .update(`${endpoint.subject}\n`)
    .update(encode(endpoint.request, request));
  return `sha256:${digest.digest('hex')}`;
}

const API_TOKEN = /^col_([A-Za-z0-9]{8,32})_([A-Za-z0-9_-]{43})$/u;

/** Generated IDs have 16 hex digits, or 32 for a sign-in, but a bootstrap token may have been written by hand. */
export function isApiTokenId(text: string): boolean {
  return /^[A-Za-z0-9]{8,32}$/u.test(text);
}

/** The public id of an API token `col_<id>_<43 base64url characters>`, or undefined when it is malformed. */
export function parseApiTokenId(token: string): string | undefined {
  return API_TOKEN.exec(token)?.[1];
}

/** API tokens, enrollment tokens, host keys, webhook secrets and JWTs. The group is the part that stays readable. */
const TOKEN_PATTERNS = [
  /(col_[A-Za-z0-9]{8,32}_)[\w-]{43}/gu,
  /(cole_[A-Za-z0-9-]{16,64}_)[\w-]{43}/gu,
  /(colk_[A-Za-z0-9-]{16,64}_)[\w.-]{32,}/gu,
  /(whsec_)(?:[A-Za-z0-9+/]|%2[BFbf]){43}(?:=|%3[Dd])?/gu,
  /()eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]{8,}/gu,
];

/**
 * Masks tokens that ended up in the wrong place, such as a full API token given instead of its ID, or a JWT in a URL.
 */
export function maskTokens(text: string): string {
  if (!/col[ek]?_|whsec_|eyJ/u.test(text)) return text;
  return TOKEN_PATTERNS.reduce((masked, pattern) => masked.replace(pattern, '$1*******'), text);
}

/** The user of the bootstrap file's API token, in pillar-api and in crypto-kms. */
export const BOOTSTRAP_SUB = 'bootstrap-admin';
