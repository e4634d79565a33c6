import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  canWorkloadReadScope,
  type DecryptContext,
  type Endpoint,
  isServiceEnrollmentId,
  kmsCreateEnrollment,
  kmsDecryptForWorkload,
  kmsEnroll,
  kmsIssueTaskToken,
  kmsRenewWorkloadToken,
  kmsSignInWithHostKey,
  type ObjectRef,
  WORKLOAD_AUDIENCE,
  type Workload,
  workloadTokenSubject,
} from '@colonnade/contracts';
import type { LiveTaskCache, WorkloadIdentity } from '@colonnade/identity';
import { type KekProvider, openValue } from '@colonnade/keyring';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import {
  type AuditTrail,
  type BeginAuditSpan,
  runAudited,
  runAuditedChange,
  verifyWithAudit,
} from '../audit-trail.ts';
import { buildOutcomeAnnotations, checkBatchBytes, processEachItem } from '../batch.ts';
import { buildAad, checkOpenContext } from '../context.ts';
import type { GrantGuard } from '../grants.ts';
import type { RevocationStore } from '../spent-tokens.ts';
import type { Telemetry } from '../telemetry.ts';
import type { EnrolledServiceRegistry } from './enrolled-services.ts';
import type { HostKeyRegistry } from './host-keys.ts';
import type { ServiceReaderRegistry } from './service-readers.ts';
import type { IssueOptions, PendingEnrollmentStore, WorkloadTokenService } from './tokens.ts';

export type WorkloadRouteDeps = {
  tokens: WorkloadTokenService;
  enrollments: PendingEnrollmentStore;
  enrolledServices: EnrolledServiceRegistry;
  hostKeys: HostKeyRegistry;
  serviceReaders: ServiceReaderRegistry;
  revocations: Pick<RevocationStore, 'isRevoked'>;
  tasks: Pick<LiveTaskCache, 'requireLive'>;
  /** The other audiences that tokens may be issued for. */
  audiences: readonly string[];
  guard: GrantGuard;
  trail: AuditTrail;
};

/** The group that audit records and audit policies use for each kind of workload. */
const GROUP_BY_KIND: Readonly<Record<Workload['kind'], string>> = {
  task: 'colonnade:tasks',
  minion: 'colonnade:minions',
  master: 'colonnade:masters',
  service: 'colonnade:services',
};

/** Describes a workload as the user in an audit record. */
export function toAuditUser({ sub, workload, sid }: Pick<WorkloadIdentity, 'sub' | 'workload' | 'sid'>) {
  const enrollment = sid === undefined ? [] : [`colonnade:enrollment:${sid}`];
  return { username: sub, groups: [GROUP_BY_KIND[workload.kind], ...enrollment] };
}

export function workloadRoutes(deps: WorkloadRouteDeps): BusRoute[] {
  return [issueTaskRoute(deps), renewRoute(deps), createEnrollmentRoute(deps), ...hostRoutes(deps)];
}

/**
 * The route that issues a task's identity. It requires a grant from the task's creator, so pillar-api's own credentials
 * are not enough. The grant's user becomes the task's owner, so a task never gets template defaults that another user
 * saved.
 */
function issueTaskRoute({ tokens, guard }: WorkloadRouteDeps): BusRoute {
  return createBusRoute(kmsIssueTaskToken, (message, call) => {
    const { task, template } = message;
    const request = {
      endpoint: kmsIssueTaskToken,
      message,
      call,
      // The token can decrypt all of the task's secrets.
      reveals: [{ tgt_type: 'task' as const }],
      objectRef: { resource: 'tasks', name: task, subresource: 'token' },
    };
    return guard(request, runAudited, ({ sub: owner }) =>
      tokens.issue({ kind: 'task', task, template, owner }),
    );
  });
}

/** A workload needs only its current token to renew it, but a task that has ended can't renew. */
function renewRoute({ tokens, tasks, audiences, trail }: WorkloadRouteDeps): BusRoute {
  return createBusRoute(kmsRenewWorkloadToken, async ({ token, minion, ...issueOptions }, call) => {
    const begin = (user: Parameters<AuditTrail['begin']>[0]['user'], objectRef?: ObjectRef) =>
      trail.begin({
        verb: 'renew',
        endpoint: kmsRenewWorkloadToken,
        call,
        user,
        caller: 'pillar-api',
        ...(objectRef === undefined ? {} : { objectRef }),
      });
    const identity = await verifyWithAudit(begin, () => tokens.verify(token));
    const { workload, sid, gen } = identity;
    return runAudited(begin(toAuditUser(identity), toObjectRef(workload)), async () => {
      if (workload.kind === 'task') await tasks.requireLive(workload.task);
      checkAudience(issueOptions, audiences);
      return tokens.issue(minion === undefined ? workload : toMinionWorkload(workload, minion), {
        ...issueOptions,
        sid,
        gen,
      });
    });
  });
}

/**
 * @throws ColonnadeError `forbidden` for an audience that is not allowed, `unprocessable` for RS256 or the type JWT
 * without an audience
 */
export function checkAudience({ audience, algorithm, type }: IssueOptions, allowed: readonly string[]): void {
  if (audience === undefined && type === 'JWT') {
    throw new ColonnadeError('unprocessable', 'type: JWT needs an audience');
  }
  if (audience === undefined && algorithm === 'RS256') {
    throw new ColonnadeError('unprocessable', 'algorithm: RS256 needs an audience');
  }
  if (audience === undefined || (audience !== WORKLOAD_AUDIENCE && allowed.includes(audience))) return;
  throw new ColonnadeError(
    'forbidden',
    'tokens for this audience are not allowed; see KMS_IDENTITY_AUDIENCES',
  );
}

function toMinionWorkload(workload: Workload, minion: string): Workload {
  if (workload.kind === 'master') return { kind: 'minion', master: workload.master, minion };
  throw new ColonnadeError('forbidden', 'only a master can get identities for its minions');
}

function createEnrollmentRoute({
  enrollments,
  enrolledServices,
  hostKeys,
  serviceReaders,
  guard,
}: WorkloadRouteDeps): BusRoute {
  return createBusRoute(kmsCreateEnrollment, (message, call) => {
    const { workload, sid, lifetime_s, trust } = message;
    if (workload.kind !== 'master' && workload.kind !== 'service')
      throw new ColonnadeError('bad_request', 'only masters and services can enroll', { field: 'workload' });
    const service = workload.kind === 'service' ? workload.service : undefined;
    const request = {
      endpoint: kmsCreateEnrollment,
      message,
      call,
      // Only an admin may name an issuer that this service will contact, or an ID that a master's token could have.
      service: trust === undefined && isServiceEnrollmentId(sid) ? service : undefined,
      objectRef: { ...toObjectRef(workload), subresource: 'enrolments' },
    };
    return guard(request, runAuditedChange, async ({ sub: creator, revealRights: rights }) => {
      if (service !== undefined) {
        await enrolledServices.add(sid, service);
        await serviceReaders.addKey({ sid, service, creator, rights });
      }
      return trust === undefined
        ? enrollments.create(workload, sid, lifetime_s)
        : { token: await hostKeys.trust({ workload, sid }, trust), expires_at_ms: 0 };
    });
  });
}

/** Routes that issue a token to a host in exchange for its one-time token or its long-lived key. */
function hostRoutes({ tokens, enrollments, hostKeys, revocations, trail }: WorkloadRouteDeps): BusRoute[] {
  const issue = async (
    request: { verb: 'enrol' | 'renew'; endpoint: Endpoint; call: CallContext },
    identify: () => ReturnType<HostKeyRegistry['verify']>,
  ) => {
    const begin: BeginAuditSpan = (user) => trail.begin({ ...request, user, caller: 'pillar-api' });
    const { workload, sid } = await verifyWithAudit(begin, async () => {
      const host = await identify();
      if (await revocations.isRevoked(host.sid))
        throw new ColonnadeError('unauthorized', 'the enrollment was revoked');
      return host;
    });
    const span = begin(toAuditUser({ sub: workloadTokenSubject(workload), workload, sid }));
    return runAudited(span, async () => ({ ...(await tokens.issue(workload, { sid })), workload }));
  };
  return [
    createBusRoute(kmsEnroll, ({ token, secret }, call) =>
      issue({ verb: 'enrol', endpoint: kmsEnroll, call }, () =>
        secret === undefined ? enrollments.use(token) : hostKeys.enroll(token, secret),
      ),
    ),
    createBusRoute(kmsSignInWithHostKey, ({ key }, call) =>
      issue({ verb: 'renew', endpoint: kmsSignInWithHostKey, call }, () => hostKeys.verify(key)),
    ),
  ];
}

function toObjectRef(workload: Workload): ObjectRef {
  switch (workload.kind) {
    case 'task':
      return { resource: 'tasks', name: workload.task };
    case 'minion':
      return { resource: 'minions', namespace: workload.master, name: workload.minion };
    case 'master':
      return { resource: 'masters', name: workload.master };
    case 'service':
      return { resource: 'services', name: workload.service };
  }
}

type WorkloadOpenDeps = {
  keys: KekProvider;
  tokens: Pick<WorkloadTokenService, 'verify'>;
  tasks: Pick<LiveTaskCache, 'requireLive'>;
  serviceReaders: ServiceReaderRegistry;
  rateLimiter: RateLimiter;
  trail: AuditTrail;
  telemetry: Telemetry;
};

/**
 * Decrypts a workload's secrets based on its own token, without trusting pillar-api. It refuses tasks that are unknown
 * or have ended, and refuses all tasks while their states are unavailable.
 */
export function decryptForWorkloadRoute({
  keys,
  tokens,
  tasks,
  serviceReaders,
  rateLimiter,
  trail,
  telemetry,
}: WorkloadOpenDeps): BusRoute {
  return createBusRoute(kmsDecryptForWorkload, async ({ token, items }, call) => {
    const begin: BeginAuditSpan = (user) =>
      trail.begin({ verb: 'open', endpoint: kmsDecryptForWorkload, call, user, caller: 'pillar-api' });
    const identity = await verifyWithAudit(begin, () => tokens.verify(token));
    const { workload, sub, sid } = identity;
    const results = await runAudited(
      begin(toAuditUser(identity)),
      async () => {
        if (workload.kind === 'task') await tasks.requireLive(workload.task);
        checkBatchBytes(items);
        if (!rateLimiter.take(sub, items.length).allowed)
          throw new ColonnadeError(
            'rate_limited',
            'the workload has exceeded its rate limit for items per second',
          );
        const canRead =
          workload.kind === 'service'
            ? await serviceReaders.createFilter(
                workload.service,
                sid,
                items.map(({ context }) => context),
              )
            : (context: DecryptContext) => canWorkloadReadScope(workload, context);
        return processEachItem(items, call, ({ context, enc }) => {
          checkOpenContext(context);
          if (!canRead(context) || context.tgt_id.includes(':'))
            throw new ColonnadeError('kms_refused', 'the scope does not belong to this workload', {
              field: 'context',
            });
          return openValue(keys, buildAad(context), enc);
        });
      },
      buildOutcomeAnnotations,
    );
    telemetry.itemsProcessed('open.workload', results);
    return { items: results };
  });
}
