import { hostname } from 'node:os';
import type { AuditOutcome, AuditRecorder } from '@colonnade/audit';
import {
  buildTlsEvent,
  encode,
  eventMsgId,
  eventSubject,
  type TlsEventType,
  toColonnadeError,
  zCloudEvent,
} from '@colonnade/contracts';
import { API_GROUP, API_VERSION, FIELD_MANAGER, type KubeClient } from '../kube/client.ts';
import type { IngressTls } from '../spec.ts';
import { type ConditionType, getKubeTimestamp, type IngressTlsStatus, type NodeStatus } from '../status.ts';
import type { Spool } from './spool.ts';

/** Reports activity as Kubernetes Events, bus events and audit records. A failure to report never stops the work. */
export type ActivityRecorder = {
  statusChanged(ingress: IngressTls, before: IngressTlsStatus, after: IngressTlsStatus): Promise<void>;
  secretsChanged(ingress: IngressTls, secretName: string, changes: readonly SecretChange[]): Promise<void>;
  /** Records a step that was performed or attempted on a node. */
  nodeChanged(ingress: IngressTls, facts: { node: string; act: string; failure?: string }): Promise<void>;
  removed(ingress: IngressTls): Promise<void>;
};

export type SecretChange = { namespace: string; outcome: 'created' | 'updated' | 'deleted' };
const VERBS = { created: 'create', updated: 'patch', deleted: 'delete' } as const;

export type ActivityRecorderDeps = {
  client: KubeClient;
  spool: Spool;
  auditor: AuditRecorder;
  /** The user name in audit records, which matches our identity on the API server. */
  username: string;
  onError: (kind: string, error: unknown) => void;
};

type StatusEvent = { type: 'Normal' | 'Warning'; reason: string; message: string; event?: TlsEventType };

export function createActivityRecorder(deps: ActivityRecorderDeps): ActivityRecorder {
  const emit = async (ingress: IngressTls, statusEvents: readonly StatusEvent[]) => {
    await Promise.all(statusEvents.map((statusEvent) => sendKubeEvent(deps, ingress, statusEvent)));
    await deps.spool.put(statusEvents.flatMap((statusEvent) => toBusMessage(ingress, statusEvent) ?? []));
  };
  return {
    statusChanged: (ingress, before, after) => emit(ingress, listStatusEvents(before, after)),
    async secretsChanged(ingress, name, changes) {
      const resource = { apiGroup: '', apiVersion: 'v1', resource: 'secrets' };
      const records = changes.map(({ namespace, outcome }) =>
        recordAudit(deps, ingress, {
          verb: VERBS[outcome],
          requestURI: `/api/v1/namespaces/${namespace}/secrets/${name}`,
          objectRef: { ...resource, namespace, name },
          outcome: { code: outcome === 'created' ? 201 : 200 },
        }),
      );
      await Promise.all(records);
    },
    nodeChanged: (ingress, { node, act, failure }) =>
      recordAudit(deps, ingress, {
        verb: act,
        requestURI: `/nodes/${node}/${act}`,
        objectRef: {
          apiGroup: API_GROUP,
          apiVersion: API_VERSION,
          resource: 'nodes',
          subresource: act,
          name: node,
        },
        outcome: failure === undefined ? { code: 200 } : { code: 500, reason: 'failed', message: failure },
      }),
    removed: (ingress) =>
      emit(ingress, [
        { type: 'Normal', reason: 'Finished', message: 'its Secrets are no longer kept in sync' },
      ]),
  };
}

type AuditedAction = {
  verb: string;
  requestURI: string;
  objectRef: Record<string, string>;
  outcome: AuditOutcome;
};

async function recordAudit(
  { auditor, username, onError }: ActivityRecorderDeps,
  { metadata }: IngressTls,
  action: AuditedAction,
): Promise<void> {
  const { verb, requestURI, objectRef, outcome } = action;
  const user = { username, groups: ['system:serviceaccounts'] };
  const annotations = { [`${API_GROUP}/ingresstls`]: metadata.name, [`${API_GROUP}/uid`]: metadata.uid };
  const request = { verb, requestURI, user, userAgent: 'tls-rotator', objectRef };
  await auditor
    .begin(request)
    .completeBatched({ ...outcome, annotations })
    .catch((error: unknown) => onError('audit', error));
}

function toBusMessage({ metadata }: IngressTls, { event, reason, message }: StatusEvent) {
  if (event === undefined) return undefined;
  const { name, uid } = metadata;
  const cloudEvent = buildTlsEvent(event, { name, uid }, { reason, message });
  return {
    subject: eventSubject(event),
    msgId: eventMsgId(cloudEvent),
    payload: encode(zCloudEvent, cloudEvent),
  };
}

/** Events for cluster-scoped objects go in the `default` namespace. */
async function sendKubeEvent(
  { client, onError }: ActivityRecorderDeps,
  { metadata: { name, uid } }: IngressTls,
  statusEvent: StatusEvent,
): Promise<void> {
  const now = getKubeTimestamp();
  const { type, reason, message } = statusEvent;
  const body = {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { generateName: `${name}.`, namespace: 'default' },
    involvedObject: { kind: 'IngressTLS', apiVersion: `${API_GROUP}/${API_VERSION}`, name, uid },
    type,
    reason,
    message: message.slice(0, 1000),
    firstTimestamp: now,
    lastTimestamp: now,
    count: 1,
    source: { component: 'tls-rotator' },
    reportingComponent: FIELD_MANAGER,
    reportingInstance: hostname(),
  };
  await client
    .request('POST', '/api/v1/namespaces/default/events', { body })
    .catch((error) => onError('event', toColonnadeError(error)));
}

/** Describes the differences between two statuses. Anything unchanged is not reported again. */
export function listStatusEvents(before: IngressTlsStatus, after: IngressTlsStatus): StatusEvent[] {
  const statusEvents: StatusEvent[] = [];
  const addEvent = (reason: string, message: string, event: TlsEventType) =>
    statusEvents.push({ type: 'Normal', reason, message, event });
  const findPrevious = createConditionFinder(before);
  const findCurrent = createConditionFinder(after);
  for (const { name, phase } of after.nodes ?? []) {
    const previousNode = before.nodes?.find((node) => node.name === name);
    if (phase === 'Done' && previousNode !== undefined && isInActivePhase(previousNode))
      addEvent('NodeRotated', `${name} is running with the CA bundle`, 'tls.node_rotated');
  }
  const writtenCount = (after.targets?.updated ?? 0) + (after.targets?.created ?? 0);
  if (writtenCount > 0 && findCurrent('SecretsSynced')?.status === 'True')
    addEvent('SecretsSynced', `${writtenCount} Secrets written`, 'tls.secrets_synced');
  const previous = findPrevious('Degraded');
  const current = findCurrent('Degraded');
  if (
    current?.status === 'True' &&
    (current.reason !== previous?.reason ||
      stripRetryTime(current.message) !== stripRetryTime(previous.message))
  )
    statusEvents.push({
      type: 'Warning',
      reason: current.reason,
      message: current.message,
      ...pickBusEvent(current.reason),
    });
  for (const message of listNewFailures(before, after))
    if (!current?.message.startsWith(message))
      statusEvents.push({ type: 'Warning', reason: 'TargetsNotEqual', message });
  if (current?.status === 'False' && findCurrent('Ready')?.status === 'True' && wasDegraded(before))
    addEvent('Recovered', 'all problems are resolved', 'tls.recovered');
  return statusEvents;
}

/** Strips the retry time from a message, because that time changes while the cause stays the same. */
function stripRetryTime(message: string): string {
  return message.replace(/; the next try is at \S+Z/u, '');
}

/**
 * Returns the failures that have a new cause. `Degraded` shows only the first failure, so the others need their own
 * Events.
 */
function listNewFailures(
  { failures: previousFailures = [] }: IngressTlsStatus,
  { failures = [] }: IngressTlsStatus,
): string[] {
  return failures
    .filter(
      ({ namespace, reason }) =>
        !previousFailures.some(
          (failure) =>
            failure.namespace === namespace && stripRetryTime(failure.reason) === stripRetryTime(reason),
        ),
    )
    .map(({ namespace, reason }) => `${namespace}: ${reason}`);
}

/** Whether the resource has been Degraded at any point since it was last Ready. */
function wasDegraded(before: IngressTlsStatus): boolean {
  const degraded = createConditionFinder(before)('Degraded');
  const ready = createConditionFinder(before)('Ready');
  if (degraded?.status === 'True') return true;
  if (degraded === undefined || ready?.status !== 'False') return false;
  return degraded.lastTransitionTime > ready.lastTransitionTime;
}

function isInActivePhase({ phase }: NodeStatus): boolean {
  return phase !== 'Done' && phase !== 'Pending' && phase !== 'Unreachable';
}

function createConditionFinder({ conditions = [] }: IngressTlsStatus) {
  return (type: ConditionType) => conditions.find((condition) => condition.type === type);
}

function pickBusEvent(reason: string): { event?: TlsEventType } {
  if (reason.startsWith('Source')) return { event: 'tls.source_refused' };
  if (reason === 'ExpiresSoon') return { event: 'tls.expires_soon' };
  return reason === 'RolloutStopped' ? { event: 'tls.rollout_stopped' } : {};
}
