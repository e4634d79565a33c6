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
import { FIELD_MANAGER, GROUP, type KubeClient, VERSION } from '../kube/client.ts';
import type { IngressTls } from '../spec.ts';
import { type ConditionType, type NodeStatus, nowInSeconds, type Status } from '../status.ts';
import type { Spool } from './spool.ts';

/** Reports activity as Kubernetes Events, bus events and audit records. A failure to report never stops the work. */
export type Recorder = {
  statusChanged(ingress: IngressTls, before: Status, after: Status): Promise<void>;
  secretsChanged(ingress: IngressTls, secretName: string, changes: readonly SecretChange[]): Promise<void>;
  /** Records a step that was performed or attempted on a node. */
  nodeChanged(ingress: IngressTls, facts: { node: string; act: string; failure?: string }): Promise<void>;
  removed(ingress: IngressTls): Promise<void>;
};

export type SecretChange = { namespace: string; outcome: 'created' | 'updated' | 'deleted' };
const VERBS = { created: 'create', updated: 'patch', deleted: 'delete' } as const;

export type RecorderDeps = {
  client: KubeClient;
  spool: Spool;
  auditor: AuditRecorder;
  /** The user name in audit records, which matches our identity on the API server. */
  username: string;
  failed: (what: string, error: unknown) => void;
};

type Note = { type: 'Normal' | 'Warning'; reason: string; message: string; event?: TlsEventType };

export function createRecorder(deps: RecorderDeps): Recorder {
  const tell = async (ingress: IngressTls, notes: readonly Note[]) => {
    await Promise.all(notes.map((note) => kubeEvent(deps, ingress, note)));
    await deps.spool.put(notes.flatMap((note) => busEvent(ingress, note) ?? []));
  };
  return {
    statusChanged: (ingress, before, after) => tell(ingress, notesOf(before, after)),
    async secretsChanged(ingress, name, changes) {
      const resource = { apiGroup: '', apiVersion: 'v1', resource: 'secrets' };
      const records = changes.map(({ namespace, outcome }) =>
        record(deps, ingress, {
          verb: VERBS[outcome],
          requestURI: `/api/v1/namespaces/${namespace}/secrets/${name}`,
          objectRef: { ...resource, namespace, name },
          outcome: { code: outcome === 'created' ? 201 : 200 },
        }),
      );
      await Promise.all(records);
    },
    nodeChanged: (ingress, { node, act, failure }) =>
      record(deps, ingress, {
        verb: act,
        requestURI: `/nodes/${node}/${act}`,
        objectRef: { apiGroup: GROUP, apiVersion: VERSION, resource: 'nodes', subresource: act, name: node },
        outcome: failure === undefined ? { code: 200 } : { code: 500, reason: 'failed', message: failure },
      }),
    removed: (ingress) =>
      tell(ingress, [
        { type: 'Normal', reason: 'Finished', message: 'its Secrets are no longer kept in sync' },
      ]),
  };
}

type Act = { verb: string; requestURI: string; objectRef: Record<string, string>; outcome: AuditOutcome };

async function record(
  { auditor, username, failed }: RecorderDeps,
  { metadata }: IngressTls,
  act: Act,
): Promise<void> {
  const { verb, requestURI, objectRef, outcome } = act;
  const user = { username, groups: ['system:serviceaccounts'] };
  const annotations = { [`${GROUP}/ingresstls`]: metadata.name, [`${GROUP}/uid`]: metadata.uid };
  const request = { verb, requestURI, user, userAgent: 'tls-rotator', objectRef };
  await auditor
    .begin(request)
    .completeBatched({ ...outcome, annotations })
    .catch((thrown: unknown) => failed('audit', thrown));
}

function busEvent({ metadata }: IngressTls, { event, reason, message }: Note) {
  if (event === undefined) return undefined;
  const { name, uid } = metadata;
  const built = buildTlsEvent(event, { name, uid }, { reason, message });
  return { subject: eventSubject(event), msgId: eventMsgId(built), payload: encode(zCloudEvent, built) };
}

/** Events for cluster-scoped objects go in the `default` namespace. */
async function kubeEvent(
  { client, failed }: RecorderDeps,
  { metadata: { name, uid } }: IngressTls,
  note: Note,
): Promise<void> {
  const now = nowInSeconds();
  const { type, reason, message } = note;
  const body = {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { generateName: `${name}.`, namespace: 'default' },
    involvedObject: { kind: 'IngressTLS', apiVersion: `${GROUP}/${VERSION}`, name, uid },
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
    .catch((thrown) => failed('event', toColonnadeError(thrown)));
}

/** Describes the differences between two statuses. Anything unchanged is not reported again. */
export function notesOf(before: Status, after: Status): Note[] {
  const notes: Note[] = [];
  const tell = (reason: string, message: string, event: TlsEventType) =>
    notes.push({ type: 'Normal', reason, message, event });
  const was = conditionIn(before);
  const is = conditionIn(after);
  for (const { name, phase } of after.nodes ?? []) {
    const old = before.nodes?.find((node) => node.name === name);
    if (phase === 'Done' && old !== undefined && isAtWork(old))
      tell('NodeRotated', `${name} is running with the CA bundle`, 'tls.node_rotated');
  }
  const written = (after.targets?.updated ?? 0) + (after.targets?.created ?? 0);
  if (written > 0 && is('SecretsSynced')?.status === 'True')
    tell('SecretsSynced', `${written} Secrets written`, 'tls.secrets_synced');
  const [old, now] = [was('Degraded'), is('Degraded')];
  if (now?.status === 'True' && (now.reason !== old?.reason || causeOf(now.message) !== causeOf(old.message)))
    notes.push({ type: 'Warning', reason: now.reason, message: now.message, ...eventFor(now.reason) });
  for (const message of newFailures(before, after))
    if (!now?.message.startsWith(message))
      notes.push({ type: 'Warning', reason: 'TargetsNotEqual', message });
  if (now?.status === 'False' && is('Ready')?.status === 'True' && wasDegraded(before))
    tell('Recovered', 'all problems are resolved', 'tls.recovered');
  return notes;
}

/** Strips the retry time from a message, because that time changes while the cause stays the same. */
function causeOf(message: string): string {
  return message.replace(/; the next try is at \S+Z/u, '');
}

/**
 * Returns the failures that have a new cause. `Degraded` shows only the first failure, so the others need their own
 * Events.
 */
function newFailures({ failures: old = [] }: Status, { failures = [] }: Status): string[] {
  return failures
    .filter(
      ({ namespace, reason }) =>
        !old.some((one) => one.namespace === namespace && causeOf(one.reason) === causeOf(reason)),
    )
    .map(({ namespace, reason }) => `${namespace}: ${reason}`);
}

/** Whether the resource has been Degraded at any point since it was last Ready. */
function wasDegraded(before: Status): boolean {
  const [degraded, ready] = [conditionIn(before)('Degraded'), conditionIn(before)('Ready')];
  if (degraded?.status === 'True') return true;
  if (degraded === undefined || ready?.status !== 'False') return false;
  return degraded.lastTransitionTime > ready.lastTransitionTime;
}

function isAtWork({ phase }: NodeStatus): boolean {
  return phase !== 'Done' && phase !== 'Pending' && phase !== 'Unreachable';
}

function conditionIn({ conditions = [] }: Status) {
  return (type: ConditionType) => conditions.find((c) => c.type === type);
}

function eventFor(reason: string): { event?: TlsEventType } {
  if (reason.startsWith('Source')) return { event: 'tls.source_refused' };
  if (reason === 'ExpiresSoon') return { event: 'tls.expires_soon' };
  return reason === 'RolloutStopped' ? { event: 'tls.rollout_stopped' } : {};
}
