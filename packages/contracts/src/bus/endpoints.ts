import { z } from 'zod';
import { ERROR_CODES, isErrorCode } from '../errors.ts';
import { LIMITS } from '../limits.ts';

/** The NATS users: one per service, one for the operator, and one that can create streams. */
export const BUS_USERS = [
  'pillar-api',
  'pillar-merger',
  'crypto-kms',
  'audit-sink',
  'tls-rotator',
  'hook-runner',
  'operator',
  'provisioner',
] as const;
export type BusUser = (typeof BUS_USERS)[number];

/** The services that only an installation with a Kubernetes cluster has. */
export const OPTIONAL_SERVICES: ReadonlySet<BusUser> = new Set(['tls-rotator']);

/**
 * A handwritten codec for endpoints where the schema is too slow. Writers must produce the same output as the schema.
 * Readers return undefined for anything that is not clearly valid, and the schema then decides.
 */
export type WireCodec<Req, Res> = {
  writeRequest(request: Req): Uint8Array;
  /** @throws ColonnadeError `bad_request` for invalid JSON */
  readRequest(bytes: Uint8Array): Req | undefined;
  writeResponse(response: Res): Uint8Array;
  /** @throws ColonnadeError `bad_request` for invalid JSON */
  readResponse(bytes: Uint8Array): Res | undefined;
};

/** The crypto-kms actions that a user can authorize with a grant. */
export const GRANT_ACTIONS = [
  'reveal',
  'reseal',
  'master.issue',
  'master.revoke',
  'reader.put',
  'reader.delete',
  'key.rotate',
  'key.min-version',
  'key.destroy',
  'key.undestroy',
  'task.issue',
  'enrolment.make',
  'authority.create',
  'authority.rotate',
  'sign-in.trade',
] as const;
export type GrantAction = (typeof GRANT_ACTIONS)[number];

/** A request/reply endpoint, with its server and permitted callers. NATS permissions are generated from these. */
export type Endpoint<Req extends z.ZodType = z.ZodType, Res extends z.ZodType = z.ZodType> = {
  /** Name within the NATS micro service: letters, digits, `-`, `_`. */
  name: string;
  subject: string;
  server: BusUser;
  callers: readonly BusUser[];
  request: Req;
  response: Res;
  /** The response contains a secret, so it is encrypted for the calling process. */
  sealedReply?: true;
  /** The action that the request's `grant` must authorize. If omitted, no grant is needed. */
  grant?: GrantAction;
  wire?: Partial<WireCodec<z.output<Req>, z.output<Res>>>;
};

/** `colonnade.<area>.v1.<verb>`. */
export function buildSubject(area: string, verb: string): string {
  return `colonnade.${area}.v1.${verb}`;
}

export function defineEndpoint<Req extends z.ZodType, Res extends z.ZodType>(
  endpoint: Omit<Endpoint<Req, Res>, 'name'>,
): Endpoint<Req, Res> {
  const [, area, , ...verb] = endpoint.subject.split('.');
  return { ...endpoint, name: [area, ...verb].join('-') };
}

/** The body of a NATS micro error. Its code also appears in the `Nats-Service-Error` header. */
export const zWireError = z.strictObject({
  /** A code that this process doesn't know is read as `internal`. */
  code: z.codec(z.string(), z.enum(ERROR_CODES), {
    decode: (code) => (isErrorCode(code) ? code : 'internal'),
    encode: (code) => code,
  }),
  message: z.string().max(2048),
});

/** The result of one batch item, which succeeds or fails independently of the others. */
export function itemResultSchema<S extends z.ZodType>(ok: S) {
  return z.union([
    z.strictObject({ ok: z.literal(true), result: ok }),
    z.strictObject({ ok: z.literal(false), error: zWireError }),
  ]);
}

export function batchSchema<S extends z.ZodType>(item: S) {
  return z.array(item).min(1).max(LIMITS.kmsBatchItems);
}

/** Headers of a request on the bus. */
/** The Audit-ID of the originating request. */
export const HEADER_AUDIT_ID = 'Audit-ID';
/** The user a call is made for, percent-encoded. */
export const HEADER_USER = 'Colonnade-User';
/** See `CallContext`. */
export const HEADER_EXPECTED_KEYRING = 'Colonnade-Keyring';
export const HEADER_TIME_BUDGET_MS = 'Colonnade-Budget-Ms';
/**
 * Used by endpoints with encrypted responses. It carries the caller's public key in the request and the server's in the
 * response.
 */
export const HEADER_REPLY_PUBLIC_KEY = 'Colonnade-Reply-Key';
