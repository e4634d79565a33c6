import {
  ColonnadeError,
  ENROLLMENT_TOKEN_PATTERN,
  HOST_KEY_PATTERN,
  type Permission,
  WORKLOAD_AUDIENCE,
  WORKLOAD_SKEW_S,
  type Workload,
} from '@colonnade/contracts';
import { type EstateStore, isLiveTask } from '@colonnade/estate-store';
import {
  createWorkloadVerifier,
  type KmsPublicKeyCache,
  looksLikeWorkloadToken,
  type WorkloadIdentity,
} from '@colonnade/identity';

type StateStore = Pick<EstateStore, 'getTask' | 'getMaster' | 'listMasters' | 'getMinion' | 'getService'>;

/** A workload's identity, or the one-time token or host key that it uses to get one. */
export type WorkloadCredential =
  { kind: 'identity'; identity: WorkloadIdentity; token: string } | { kind: 'enrolment'; token: string };

export type WorkloadAuthenticator = {
  /**
   * Returns undefined if the token is not a workload credential.
   * @throws ColonnadeError `unauthorized`, `kms_unavailable`
   */
  authenticate(token: string, nowMs: number): Promise<WorkloadCredential | undefined>;
};

/** The permissions of each kind of workload. None of them gives access to another workload's pillars. */
export const WORKLOAD_PERMISSIONS: Readonly<Record<Workload['kind'] | 'enrolment', readonly Permission[]>> = {
  task: ['identity:self', 'identity:pillars'],
  minion: ['identity:self', 'identity:pillars'],
  master: ['identity:self', 'identity:minions'],
  service: ['identity:self', 'identity:pillars', 'event:publish', 'event:receive'],
  enrolment: ['identity:enrol'],
};

/** Returns the group that audit records show for a workload. */
export function getAuditGroup(credential: WorkloadCredential): string {
  return credential.kind === 'enrolment'
    ? 'colonnade:enrolments'
    : `colonnade:${credential.identity.workload.kind}s`;
}

/**
 * Checks identities against both their signature and the estate. Even with a valid token, a task is refused if it is
 * unknown or has ended, and a host is refused if its enrolment was revoked.
 */
export function createWorkloadAuthenticator(
  store: StateStore,
  keys: KmsPublicKeyCache,
): WorkloadAuthenticator {
  const verify = createWorkloadVerifier({ keys, audience: WORKLOAD_AUDIENCE });
  return {
    async authenticate(token, nowMs) {
      if (ENROLLMENT_TOKEN_PATTERN.test(token) || HOST_KEY_PATTERN.test(token))
        return { kind: 'enrolment', token };
      if (!looksLikeWorkloadToken(token)) return undefined;
      const identity = await verify(token);
      if (!(await isWorkloadActive(store, identity, nowMs)))
        throw new ColonnadeError(
          'unauthorized',
          'the identity is refused: its workload is unknown, has ended or was revoked',
        );
      return { kind: 'identity', identity, token };
    },
  };
}

async function isWorkloadActive(
  store: StateStore,
  { workload, sid, issuedAtMs }: WorkloadIdentity,
  nowMs: number,
): Promise<boolean> {
  switch (workload.kind) {
    case 'task': {
      const task = await store.getTask(workload.task);
      if (task?.templateId !== workload.template || !isLiveTask(task, nowMs)) return false;
      // An import can reuse the ID of a deleted task. A token's time is rounded down to a second.
      if (task.createdAtMs >= issuedAtMs + (WORKLOAD_SKEW_S + 1) * 1000) return false;
      // A token that a master delivered is valid only as long as that master's enrolment.
      return sid === undefined || (await store.listMasters()).some(({ tokenIds }) => tokenIds.includes(sid));
    }
    case 'minion':
      if ((await store.getMinion(workload.master, workload.minion)) === undefined) return false;
      return isEnrolled(store, workload.master, sid);
    case 'master':
      return isEnrolled(store, workload.master, sid);
    case 'service':
      return (
        sid !== undefined && (await store.getService(workload.service))?.enrolmentIds.includes(sid) === true
      );
  }
}

async function isEnrolled(store: StateStore, id: string, sid: string | undefined): Promise<boolean> {
  const master = await store.getMaster(id);
  return sid !== undefined && master?.tokenIds.includes(sid) === true;
}

/**
 * Reads a request's credential from `Authorization: Bearer`, or from `X-Colonnade-Token` for proxies that use
 * Authorization themselves. A request with two different credentials is refused.
 * @throws ColonnadeError `unauthorized`
 */
export function extractToken(headers: {
  authorization?: string | undefined;
  'x-colonnade-token'?: string | string[] | undefined;
}): string {
  const { authorization, 'x-colonnade-token': tokenHeader } = headers;
  if (authorization === undefined && tokenHeader === undefined)
    throw new ColonnadeError('unauthorized', 'send Authorization: Bearer <token>, or X-Colonnade-Token');
  const bearer =
    authorization === undefined ? undefined : (/^Bearer +([!-~]+)$/iu.exec(authorization)?.[1] ?? '');
  if (tokenHeader === undefined) return bearer ?? '';
  const headerToken = typeof tokenHeader === 'string' && /^[!-~]+$/u.test(tokenHeader) ? tokenHeader : '';
  if (bearer === undefined || bearer === headerToken) return headerToken;
  throw new ColonnadeError(
    'unauthorized',
    'Authorization and X-Colonnade-Token differ: send only one of them',
  );
}
