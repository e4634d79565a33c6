import { z } from 'zod';
import { int, zValue } from './codec.ts';
import { batchOf, defineEndpoint, itemResult, subjectOf } from './endpoints.ts';
import { defineGranted, zGrant } from './grant.ts';
import { HOST_KEY, zHostSecret, zPlatformTrust } from './host-keys.ts';
import { zOpenContext } from './kms.ts';
import { zMasterId, zMinionId, zTaskId, zTemplateId, zUserSub } from './names.ts';
import { minionEnv, type ParsedEnv, parseEnv, taskEnv, taskTemplateEnv } from './pillarenv.ts';

/** `typ` of a workload's token: no other token of the same issuer can stand in for one (RFC 8725, 3.11). */
export const WORKLOAD_TOKEN_TYP = 'colonnade-workload+jwt';
/** `aud` of a token for Colonnade itself. Colonnade accepts no other audience. */
export const WORKLOAD_AUDIENCE = 'colonnade';
/** The longest life of a token, in seconds. A workload that runs longer renews its token. */
export const WORKLOAD_LIFETIME_S = 15 * 60;
/** EdDSA is the default. kube-apiserver needs ES256 or RS256. RS256 is only for other audiences. */
const WORKLOAD_ALGORITHMS = ['EdDSA', 'ES256', 'RS256'] as const;
export const zWorkloadAlgorithm = z.enum(
  WORKLOAD_ALGORITHMS,
  `must be one of ${WORKLOAD_ALGORITHMS.join(', ')}`,
);
export type WorkloadAlgorithm = (typeof WORKLOAD_ALGORITHMS)[number];
/** Seconds by which the clocks of two hosts may differ. */
export const WORKLOAD_SKEW_S = 5;
/** How old public keys may be that a service verifies with or publishes, milliseconds. */
export const JWKS_MAX_AGE_MS = 15_000;
/**
 * How long services verify identities with keys that they cannot read again, in milliseconds. After that they accept
 * none, since a key may have been barred meanwhile.
 */
export const JWKS_TRUST_MS = 5 * 60_000;
/**
 * How long a client may cache the keys that it read over HTTP, in seconds. Before a new key signs, it is published for
 * longer than clients and services cache keys.
 */
export const JWKS_KEEP_S = 30;

export const zServiceName = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,47}$/u, 'a service name is 1–48 of a–z 0–9 - and begins with a letter');

/**
 * What an identity is about. `owner` is the user who created the task. The task gets only those pillars of its template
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

/** `sid` of a token that came of an enrolment: what is taken back when the enrolled host is lost. */
const zSid = z.string().regex(/^[A-Za-z0-9_-]{16,64}$/u);

/** The claims of a workload's token that are ours; those of RFC 7519 are checked by the library as well. */
export const zWorkloadClaims = z.object({
  iss: z.string().min(1).max(512),
  sub: z.string().min(1).max(512),
  aud: z.union([z.string(), z.array(z.string()).min(1).max(8)]),
  exp: z.number().int().nonnegative(),
  nbf: z.number().int().nonnegative(),
  iat: z.number().int().nonnegative(),
  jti: z.string().min(16).max(64),
  sid: zSid.optional(),
  /** The key version that signed the first token of this line of renewals. Older tokens lack it. */
  gen: z.number().int().min(1).optional(),
  colonnade: zWorkload,
});
export type WorkloadClaims = z.infer<typeof zWorkloadClaims>;

/** `sub` of a workload's token. Ids hold no ":", so no two workloads share one. */
export function workloadSubject(workload: Workload): string {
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
 * The scopes whose pillars a workload may have, secrets included. A task has its own, and what its owner saved for its
 * template. A minion has its own. A master must name the minion.
 */
export function ownScopes(
  workload: Workload,
): readonly { tgtType: 'task' | 'task_tpl' | 'minion'; tgtId: string; pillarenv: string }[] {
  switch (workload.kind) {
    case 'task': {
      const { task, template, owner } = workload;
      const own = { tgtType: 'task', tgtId: task, pillarenv: taskEnv(task) } as const;
      if (owner === undefined) return [own];
      return [{ tgtType: 'task_tpl', tgtId: template, pillarenv: taskTemplateEnv(template, owner) }, own];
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

/** Whether a stored pillar lies in a workload's reach: one of its own scopes, and of a master any of its minions'. */
export function isOwnScope(
  workload: Workload,
  context: { tgt_type: string; tgt_id: string; pillarenv: string },
): boolean {
  if (ownScopes(workload).some((one) => isSame(one, context))) return true;
  if (workload.kind !== 'master' || context.tgt_type !== 'minion') return false;
  const env: ParsedEnv = parseEnv(context.pillarenv);
  return env.kind === 'minion' && env.master === workload.master && env.minionId === context.tgt_id;
}

function isSame(
  one: { tgtType: string; tgtId: string; pillarenv: string },
  context: { tgt_type: string; tgt_id: string; pillarenv: string },
): boolean {
  return (
    one.tgtType === context.tgt_type && one.tgtId === context.tgt_id && one.pillarenv === context.pillarenv
  );
}

export const zWorkloadToken = z.string().min(1).max(8192);
const zIssued = z.strictObject({
  token: z.string(),
  jti: z.string(),
  /** Milliseconds since the epoch. */
  expires_at_ms: int({ min: 0 }),
});

/** Issues the identity of a task. The user of the grant becomes its owner. */
export const kmsIssueTask = defineGranted({
  subject: subjectOf('kms', 'identity-task.api'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'task.issue',
  request: z.strictObject({ grant: zGrant, task: zTaskId, template: zTemplateId }),
  response: zIssued,
});

/** Names an audience of the operator's choice; those of Colonnade itself are not among them. */
export const zAudience = z
  .string()
  .regex(/^[A-Za-z0-9][A-Za-z0-9._:/-]{0,255}$/u, 'audience must be 1–256 of A–Z a–z 0–9 . _ : / -');

/**
 * Renews a workload's token. With an audience, it gives a token for that audience, which cannot be renewed. With a
 * minion, a master's identity gets the identity of one of its minions.
 */
export const kmsRenewWorkload = defineEndpoint({
  subject: subjectOf('kms', 'identity-renew.api'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    token: zWorkloadToken,
    audience: zAudience.optional(),
    algorithm: zWorkloadAlgorithm.optional(),
    minion: zMinionId.optional(),
  }),
  response: zIssued,
});

const tokenForm = { audience: zAudience.optional(), algorithm: zWorkloadAlgorithm.optional() };

/** A task's `identity` block. With `file`, its minions get its token as a file. */
export const zIdentityBlock = z
  .strictObject({ file: z.boolean('must be true or false'), ...tokenForm })
  .refine(({ algorithm, audience }) => algorithm === undefined || audience !== undefined, {
    path: ['audience'],
    error: 'is needed with an algorithm',
  });
export type IdentityBlock = z.output<typeof zIdentityBlock>;

/** Which token a task's minions get. `permit` proves that the task's creator allowed it; it is no credential by itself. */
export const zTaskDelivery = z.strictObject({ ...tokenForm, permit: z.string().regex(/^[0-9a-f]{64}$/u) });
export type TaskDelivery = z.output<typeof zTaskDelivery>;

/** Allows masters to fetch tokens of a task for its minions, with a grant of the task's creator. */
export const kmsPermitDelivery = defineGranted({
  subject: subjectOf('kms', 'delivery-permit.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'task.issue',
  request: z.strictObject({ grant: zGrant, task: zTaskId, template: zTemplateId, ...tokenForm }),
  response: zTaskDelivery,
});

/** Gives a master's identity a token of a living task whose delivery was permitted. */
export const kmsDeliverTask = defineEndpoint({
  subject: subjectOf('kms', 'delivery-use.api'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: zTaskDelivery.extend({ token: zWorkloadToken, task: zTaskId, template: zTemplateId }),
  response: zIssued,
});

export const ENROLMENT_TOKEN = /^cole_([A-Za-z0-9-]{16,64})_([A-Za-z0-9_-]{43})$/u;
/** The most a one-time token waits for its host, seconds. */
export const ENROLMENT_LIFETIME_MAX_S = 7 * 86_400;

/** Makes a one-time token, with an admin's grant: shown once, of which only the hash is kept. */
export const kmsMakeEnrolment = defineGranted({
  subject: subjectOf('kms', 'enrolment-make.api'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'enrolment.make',
  request: z.strictObject({
    grant: zGrant,
    workload: zWorkload,
    sid: zSid,
    lifetime_s: int({ min: 60, max: ENROLMENT_LIFETIME_MAX_S }),
    /** Enrols the holders of these tokens until it is revoked. `token` is then the prefix of their keys, with the expiry 0. */
    trust: zPlatformTrust.optional(),
  }),
  response: z.strictObject({ token: z.string(), expires_at_ms: int({ min: 0 }) }),
});

/** Takes a one-time token for the first identity of the host that has it. With a secret, the host gets a lasting key and may ask again. */
export const kmsEnrol = defineEndpoint({
  subject: subjectOf('kms', 'enrolment-use.api'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    token: z.string().regex(ENROLMENT_TOKEN, 'is not a one-time token'),
    secret: zHostSecret.optional(),
  }),
  response: zIssued.extend({ workload: zWorkload }),
});

/** Exchanges the lasting key of a host for a token. */
export const kmsUseHostKey = defineEndpoint({
  subject: subjectOf('kms', 'host-key-use.api'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({ key: z.string().regex(HOST_KEY, 'is not a key of a host') }),
  response: zIssued.extend({ workload: zWorkload }),
});

/** Opens what a workload may have, under its own token; the KMS checks signature, state and scope itself. */
export const kmsOpenForWorkload = defineEndpoint({
  subject: subjectOf('kms', 'open.workload'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-api'],
  request: z.strictObject({
    token: zWorkloadToken,
    items: batchOf(z.strictObject({ context: zOpenContext, enc: zValue })),
  }),
  response: z.strictObject({ items: z.array(itemResult(zValue)) }),
});

/** Every endpoint about workloads, for the list that rights are made of. */
export const WORKLOAD_ENDPOINTS = [
  kmsIssueTask,
  kmsRenewWorkload,
  kmsPermitDelivery,
  kmsDeliverTask,
  kmsMakeEnrolment,
  kmsEnrol,
  kmsUseHostKey,
  kmsOpenForWorkload,
] as const;
