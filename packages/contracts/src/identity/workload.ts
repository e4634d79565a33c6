import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { batchSchema, buildSubject, defineEndpoint, itemResultSchema } from '../bus/endpoints.ts';
import { defineGrantedEndpoint, zGrant } from '../kms/grant.ts';
import { zDecryptContext } from '../kms/kms.ts';
import { zMasterId, zMinionId, zTaskId, zTemplateId, zUserSub } from '../names.ts';
import { minionEnv, type ParsedEnv, parseEnv, taskEnv, taskTemplateEnv } from '../pillars/pillarenv.ts';
import { HOST_KEY_PATTERN, zHostSecret, zPlatformTrust } from './host-keys.ts';
import { zServiceName } from './service-name.ts';

/**
 * The `typ` header of a workload's token, so that no other token from the same issuer can pass for one (RFC 8725,
 * 3.11).
 */
export const WORKLOAD_TOKEN_TYP = 'colonnade-workload+jwt';
/** Some verifiers accept only the type `JWT`, which is only for other audiences. */
export const zWorkloadTokenType = z.enum([WORKLOAD_TOKEN_TYP, 'JWT'], `must be ${WORKLOAD_TOKEN_TYP} or JWT`);
export type WorkloadTokenType = z.output<typeof zWorkloadTokenType>;
/** The `aud` claim of a token for Colonnade itself, which accepts no other audience. */
export const WORKLOAD_AUDIENCE = 'colonnade';
/** The maximum lifetime of a token. A workload that runs longer must renew its token. */
export const WORKLOAD_LIFETIME_S = 15 * 60;
/** EdDSA is the default. kube-apiserver needs ES256 or RS256. RS256 is only for other audiences. */
const WORKLOAD_ALGORITHMS = ['EdDSA', 'ES256', 'RS256'] as const;
export const zWorkloadAlgorithm = z.enum(
  WORKLOAD_ALGORITHMS,
  `must be one of ${WORKLOAD_ALGORITHMS.join(', ')}`,
);
export type WorkloadAlgorithm = (typeof WORKLOAD_ALGORITHMS)[number];
/** The allowed clock skew between hosts. */
export const WORKLOAD_SKEW_S = 5;
/** The maximum age of the cached public keys that a service publishes or uses for verification. */
export const JWKS_MAX_AGE_MS = 15_000;
/**
 * How long services keep trusting keys that they cannot refresh. After that they reject all identities, since a key may
 * have been barred in the meantime.
 */
export const STALE_JWKS_TRUST_MS = 5 * 60_000;
/**
 * How long a client may cache keys that it fetched over HTTP. A new key is not used for signing until it has been
 * published for longer than any client or service caches keys.
 */
export const JWKS_CLIENT_CACHE_S = 30;

export { zServiceName };

/**
 * The subject of an identity. `owner` is the user who created the task, and the task gets only the template defaults
 * that this user saved. A token that is delivered to minions has no owner.
 */
export const zWorkload = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('task'),
    task: zTaskId,
    template: zTemplateId,
    owner: zUserSub.optional(),
  }),
  z.strictObject({ kind: z.literal('minion'), master: zMasterId, minion: zMinionId }),
  z.strictObject({ kind: z.literal('master'), master: zMasterId }),
  z.strictObject({ kind: z.literal('service'), service: zServiceName }),
]);
export type Workload = z.infer<typeof zWorkload>;

/** The `sid` claim names the enrollment that a token came from. Revoking it cuts off a lost host. */
const zSid = z.string().regex(/^[A-Za-z0-9_-]{16,64}$/u);

/** The claims of a workload's token. The JWT library also checks the standard ones from RFC 7519. */
export const zWorkloadClaims = z.object({
  iss: z.string().min(1).max(512),
  sub: z.string().min(1).max(512),
  aud: z.union([z.string(), z.array(z.string()).min(1).max(8)]),
  exp: z.number().int().nonnegative(),
  nbf: z.number().int().nonnegative(),
  iat: z.number().int().nonnegative(),
  jti: z.string().min(16).max(64),
  sid: zSid.optional(),
  /** The key version that signed the first token in this chain of renewals. */
  gen: z.number().int().min(1).optional(),
  colonnade: zWorkload,
});
export type WorkloadClaims = z.infer<typeof zWorkloadClaims>;

/** Returns the `sub` claim of a workload's token. IDs cannot contain ":", so it is unique to the workload. */
export function workloadTokenSubject(workload: Workload): string {
  switch (workload.kind) {
    case 'task':
      return `task:${workload.task}`;
    case 'minion':
      return `minion:${workload.master}:${workload.minion}`;
    case 'master':
      return `master:${workload.master}`;
    case 'service':
      return `service:${workload.service}`;
  }
}

/**
 * The scopes whose pillars a workload may read, including secrets. A task gets its own scope and its owner's saved
 * defaults for the template. A minion gets its own scope. A master has none, and must name a minion.
 */
export function listWorkloadScopes(
  workload: Workload,
): readonly { tgtType: 'task' | 'task_tpl' | 'minion'; tgtId: string; pillarenv: string }[] {
  switch (workload.kind) {
    case 'task': {
      const { task, template, owner } = workload;
      const taskScope = { tgtType: 'task', tgtId: task, pillarenv: taskEnv(task) } as const;
      if (owner === undefined) return [taskScope];
      return [
        { tgtType: 'task_tpl', tgtId: template, pillarenv: taskTemplateEnv(template, owner) },
        taskScope,
      ];
    }
    case 'minion': {
      const { master, minion } = workload;
      return [{ tgtType: 'minion', tgtId: minion, pillarenv: minionEnv(minion, master) }];
    }
    case 'master':
    case 'service':
      return [];
  }
}

/**
 * Whether a workload may read a stored pillar: one in its own scopes or, for a master, in the scope of any of its
 * minions.
 */
export function canWorkloadReadScope(
  workload: Workload,
  context: { tgt_type: string; tgt_id: string; pillarenv: string },
): boolean {
  if (listWorkloadScopes(workload).some((scope) => isSameScope(scope, context))) return true;
  if (workload.kind !== 'master' || context.tgt_type !== 'minion') return false;
  const env: ParsedEnv = parseEnv(context.pillarenv);
  return env.kind === 'minion' && env.master === workload.master && env.minionId === context.tgt_id;
}

function isSameScope(
  scope: { tgtType: string; tgtId: string; pillarenv: string },
  context: { tgt_type: string; tgt_id: string; pillarenv: string },
): boolean {
  return (
    scope.tgtType === context.tgt_type &&
    scope.tgtId === context.tgt_id &&
    scope.pillarenv === context.pillarenv
  );
}

export const zWorkloadToken = z.string().min(1).max(8192);
const zIssuedToken = z.strictObject({
  token: z.string(),
  jti: z.string(),
  /** Milliseconds since the epoch. */
  expires_at_ms: int({ min: 0 }),
});

/** Issues a task's identity. The user who signed the grant becomes its owner. */
export const kmsIssueTaskToken = defineGrantedEndpoint({
  subject: buildSubject('kms', 'identity-task.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'task.issue',
  request: z.strictObject({ grant: zGrant, task: zTaskId, template: zTemplateId }),
  response: zIssuedToken,
});

/** An audience chosen by the operator. Colonnade's own audiences are not allowed. */
export const zAudience = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9._:/-]{0,255}$/u,
    'audience must be 1–256 characters from A–Z a–z 0–9 . _ : / -',
  );

/**
 * Renews a workload's token. With `audience`, it returns a non-renewable token for that audience. With `minion`, a
 * master gets the identity of one of its minions.
 */
export const kmsRenewWorkloadToken = defineEndpoint({
  subject: buildSubject('kms', 'identity-renew.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    token: zWorkloadToken,
    audience: zAudience.optional(),
    algorithm: zWorkloadAlgorithm.optional(),
    type: zWorkloadTokenType.optional(),
    minion: zMinionId.optional(),
  }),
  response: zIssuedToken,
});

const tokenOptionFields = { audience: zAudience.optional(), algorithm: zWorkloadAlgorithm.optional() };

/** A task's `identity` block. With `file`, its minions get its token as a file. */
export const zTaskIdentityBlock = z
  .strictObject({ file: z.boolean('must be true or false'), ...tokenOptionFields })
  .refine(({ algorithm, audience }) => algorithm === undefined || audience !== undefined, {
    path: ['audience'],
    error: 'is required when algorithm is set',
  });
export type TaskIdentityBlock = z.output<typeof zTaskIdentityBlock>;

/**
 * Describes the token that a task's minions get. `permit` proves that the task's creator allowed it, but is not a
 * credential by itself.
 */
export const zTaskTokenDelivery = z.strictObject({
  ...tokenOptionFields,
  permit: z.string().regex(/^[0-9a-f]{64}$/u),
});
export type TaskTokenDelivery = z.output<typeof zTaskTokenDelivery>;

/** Allows masters to fetch a task's tokens for its minions. Requires a grant from the task's creator. */
export const kmsPermitTaskTokenDelivery = defineGrantedEndpoint({
  subject: buildSubject('kms', 'delivery-permit.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'task.issue',
  request: z.strictObject({ grant: zGrant, task: zTaskId, template: zTemplateId, ...tokenOptionFields }),
  response: zTaskTokenDelivery,
});

/** Issues a live task's token to a master, provided that delivery was permitted. */
export const kmsDeliverTaskToken = defineEndpoint({
  subject: buildSubject('kms', 'delivery-use.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: zTaskTokenDelivery.extend({ token: zWorkloadToken, task: zTaskId, template: zTemplateId }),
  response: zIssuedToken,
});

export const ENROLLMENT_TOKEN_PATTERN = /^cole_([A-Za-z0-9-]{16,64})_([A-Za-z0-9_-]{43})$/u;
/** The maximum lifetime of a one-time token. */
export const ENROLLMENT_LIFETIME_MAX_S = 7 * 86_400;

/**
 * Returns a UUID of version 8. Revocations share one set of IDs, and every other credential has a UUID of version 4, so a
 * team that enrolls a service can't claim the ID of a master's token and then revoke it.
 */
export function generateServiceEnrollmentId(): string {
  const uuid = crypto.randomUUID();
  return `${uuid.slice(0, 14)}8${uuid.slice(15)}`;
}

export function isServiceEnrollmentId(sid: string): boolean {
  return /^[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$/u.test(sid);
}

/**
 * Creates a one-time token. Requires the grant of an admin, or of an editor in the service's team. The token is shown
 * once, and only its hash is stored.
 */
export const kmsCreateEnrollment = defineGrantedEndpoint({
  subject: buildSubject('kms', 'enrolment-make.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'enrolment.make',
  request: z.strictObject({
    grant: zGrant,
    workload: zWorkload,
    sid: zSid,
    lifetime_s: int({ min: 60, max: ENROLLMENT_LIFETIME_MAX_S }),
    /**
     * Lets any host with a matching platform token enroll, until the enrollment is revoked. In the response, `token` is
     * then the prefix of the host key, and the expiry is 0.
     */
    trust: zPlatformTrust.optional(),
  }),
  response: z.strictObject({ token: z.string(), expires_at_ms: int({ min: 0 }) }),
});

/**
 * Exchanges a one-time token for a host's first identity. A host that sends `secret` also gets a long-lived key, and
 * can retry the request.
 */
export const kmsEnroll = defineEndpoint({
  subject: buildSubject('kms', 'enrolment-use.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    token: z.string().regex(ENROLLMENT_TOKEN_PATTERN, 'is not a one-time token'),
    secret: zHostSecret.optional(),
  }),
  response: zIssuedToken.extend({ workload: zWorkload }),
});

/** Exchanges a host's long-lived key for a token. */
export const kmsSignInWithHostKey = defineEndpoint({
  subject: buildSubject('kms', 'host-key-use.api'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({ key: z.string().regex(HOST_KEY_PATTERN, 'is not a host key') }),
  response: zIssuedToken.extend({ workload: zWorkload }),
});

/**
 * Decrypts secrets for a workload, authorized by its own token. The KMS checks the signature, state and scope itself.
 */
export const kmsDecryptForWorkload = defineEndpoint({
  subject: buildSubject('kms', 'open.workload'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    token: zWorkloadToken,
    items: batchSchema(z.strictObject({ context: zDecryptContext, enc: zValue })),
  }),
  response: z.strictObject({ items: z.array(itemResultSchema(zValue)) }),
});

export const WORKLOAD_ENDPOINTS = [
  kmsIssueTaskToken,
  kmsRenewWorkloadToken,
  kmsPermitTaskTokenDelivery,
  kmsDeliverTaskToken,
  kmsCreateEnrollment,
  kmsEnroll,
  kmsSignInWithHostKey,
  kmsDecryptForWorkload,
] as const;
