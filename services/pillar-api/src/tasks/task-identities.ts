import {
  type CallContext,
  ColonnadeError,
  taskTarget,
  toColonnadeError,
  toIsoTime,
  type zIdentityToken,
  type zTaskCreated,
} from '@colonnade/contracts';
import type { EstateStore, TaskRecord } from '@colonnade/estate-store';
import type { z } from 'zod';
import { dropTeamRoles, type Principal } from '../auth/authenticate.ts';
import { createBeyondTeamError, requirePermission, requirePermissionOn } from '../auth/rights.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { Telemetry } from '../telemetry.ts';
import type { TaskStatePublisher } from './task-states.ts';

/** Issues the identity that a task gets when it is created. */
export type TaskIdentityIssuer = {
  /**
   * @returns the identity, or the reason that the task's creator cannot have one, in which case the master reads the
   * task's pillars instead
   */
  issue(principal: Principal, task: string, call: CallContext): Promise<IssueResult>;
};

type IssueResult = Pick<z.output<typeof zTaskCreated>, 'identity' | 'identity_refused'>;

export function createTaskIdentityIssuer(deps: {
  store: Pick<EstateStore, 'getTask'>;
  kms: Pick<KmsClient, 'issueTask'>;
  taskStates: Pick<TaskStatePublisher, 'announce'>;
  telemetry: Pick<Telemetry, 'taskWithoutIdentity'>;
}): TaskIdentityIssuer {
  const { store, kms, taskStates, telemetry } = deps;
  return {
    async issue(principal, id, call) {
      const task = await store.getTask(id);
      if (task === undefined)
        return toRefusedResult(new ColonnadeError('not_found', 'the task no longer exists'));
      const [result] = await Promise.all([
        tryIssueToken(kms, principal, task, call),
        taskStates.announce(task),
      ]);
      if (!(result instanceof ColonnadeError)) return { identity: result, identity_refused: null };
      telemetry.taskWithoutIdentity({ task: id, code: result.code });
      return toRefusedResult(result);
    },
  };
}

function toRefusedResult({ code, message: detail }: ColonnadeError): IssueResult {
  return { identity: null, identity_refused: { code, detail } };
}

/**
 * Issues a task's identity. It decrypts all of the task's secrets, so it needs the same permission as any other token
 * for the task.
 */
async function tryIssueToken(
  kms: Pick<KmsClient, 'issueTask'>,
  principal: Principal,
  task: Pick<TaskRecord, 'id' | 'templateId'>,
  call: CallContext,
): Promise<IdentityToken | ColonnadeError> {
  try {
    await authorizeTaskIdentity(principal, task.id);
    return await issueTaskToken(kms, principal, task, call);
  } catch (error) {
    return toColonnadeError(error);
  }
}

/** @throws ColonnadeError `forbidden` */
export async function authorizeTaskIdentity(principal: Principal, task: string): Promise<void> {
  const caller = dropTeamRoles(principal);
  if (caller !== principal && !caller.permissions.has('secret:reveal'))
    throw createBeyondTeamError('secret:reveal');
  requirePermission(caller.permissions, 'secret:reveal');
  await requirePermissionOn(caller, 'secret:reveal', taskTarget(task));
}

type IdentityToken = z.output<typeof zIdentityToken>;

/** Asks crypto-kms to issue a task's identity, using the caller's grant. The caller becomes its owner. */
export async function issueTaskToken(
  kms: Pick<KmsClient, 'issueTask'>,
  principal: Pick<Principal, 'withGrant'>,
  task: { id: string; templateId: string },
  call: CallContext,
): Promise<IdentityToken> {
  return toIdentityTokenView(
    await kms.issueTask(principal, { task: task.id, template: task.templateId }, call),
  );
}

export function toIdentityTokenView(issued: {
  token: string;
  jti: string;
  expires_at_ms: number;
}): IdentityToken {
  return { token: issued.token, jti: issued.jti, expires_at: toIsoTime(issued.expires_at_ms) };
}
