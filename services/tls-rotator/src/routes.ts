import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  ColonnadeError,
  type IngressTlsReport,
  MAX_TLS_PLAN_STEPS,
  type TlsRotationPlan,
  type TlsRotationStep,
  tlsPreviewRotation,
  tlsStatus,
  toColonnadeError,
} from '@colonnade/contracts';
import { readConfirmedSource } from './confirmation.ts';
import { readCurrentIngressTlsList } from './kube/current-ingresses.ts';
import {
  buildSecretSyncJob,
  getOldCaGraceStartMs,
  getSecretsSyncedSinceMs,
  type ReconcileDeps,
  shouldKeepOldCa,
} from './reconcile-pass.ts';
import { getOldCaDropTimeMs } from './rules/rollout.ts';
import type { TlsSource } from './source.ts';
import { type IngressTls, type IngressTlsSpec, validateSpec } from './spec.ts';
import type { IngressTlsStatus } from './status.ts';

type RouteDeps = Pick<ReconcileDeps, 'client' | 'watches' | 'allowed' | 'sync' | 'roller'> & {
  getLeader: () => string | undefined;
};

/** Creates the read-only routes that operators call over the bus. Any replica can answer them. */
export function createStatusBusRoutes(deps: RouteDeps): BusRoute[] {
  const { client, watches, getLeader } = deps;
  return [
    createBusRoute(tlsStatus, async ({ name }) => {
      const { ingresses, outdated } = await readCurrentIngressTlsList(client, watches.ingresses);
      const matches = ingresses.filter(({ metadata }) => name === undefined || metadata.name === name);
      if (name !== undefined && matches.length === 0)
        throw outdated === undefined
          ? createNotFoundError(name)
          : new ColonnadeError('unavailable', outdated);
      const items = matches
        .map((ingress) => ({ ...toTlsReport(ingress), served: listServedCertificates(ingress) }))
        .sort((a, b) => (a.name < b.name ? -1 : 1));
      if (outdated === undefined) return { leader: getLeader() ?? null, items };
      // The Lease cannot be confirmed either.
      return { leader: null, items, outdated };
    }),
    createBusRoute(tlsPreviewRotation, async ({ name }) => planPass(requireIngress(deps, name), deps)),
  ];
}

type PlanDeps = Pick<ReconcileDeps, 'client' | 'watches' | 'allowed' | 'sync' | 'roller'>;
type PlanBody = Omit<TlsRotationPlan, 'name' | 'steps_left_off'>;

const EMPTY_PLAN: PlanBody = { blocked: null, steps: [], nodes_done: 0, targets: {}, failures: [] };

/**
 * Lists what a pass over an IngressTLS would do now, in order: nodes, Secrets, old CAs. It reads the same data as a
 * pass, but writes nothing.
 * @throws ColonnadeError such as `unavailable` if the plan cannot be computed
 */
async function planPass(ingress: IngressTls, deps: PlanDeps): Promise<TlsRotationPlan> {
  const { steps, ...plan } = await planAll(ingress, deps);
  return {
    name: ingress.metadata.name,
    ...plan,
    steps: steps.slice(0, MAX_TLS_PLAN_STEPS),
    steps_left_off: Math.max(0, steps.length - MAX_TLS_PLAN_STEPS),
  };
}

async function planAll(ingress: IngressTls, deps: PlanDeps): Promise<PlanBody> {
  const buildBlockedPlan = (reason: string, message: string): PlanBody => ({
    ...EMPTY_PLAN,
    blocked: { reason, message },
  });
  if (ingress.metadata.deletionTimestamp !== undefined)
    return buildBlockedPlan('Deleting', 'the IngressTLS is being deleted');
  const { spec, refused } = validateSpec(ingress, deps.allowed);
  if (refused !== undefined) return { ...EMPTY_PLAN, blocked: refused };
  const sourceResult = await readConfirmedSource(ingress, spec, deps);
  if (!sourceResult.ok) return buildBlockedPlan(sourceResult.reason, sourceResult.message);
  const { source } = sourceResult;
  const status = (ingress.status ?? {}) as IngressTlsStatus;
  const nodes = await planNodes(ingress, deps, { spec, source, status });
  const job = await buildSecretSyncJob(ingress, spec, source, deps);
  if (typeof job === 'string') return buildBlockedPlan('NotPermitted', job);
  const secrets = deps.sync.plan(job);
  const changes = secrets.changes.map(({ namespace, does }): TlsRotationStep => {
    const reason = does === 'create' ? 'it does not exist' : 'its tls.crt or tls.key differs from the source';
    return { kind: 'secret', name: namespace, does, why: reason };
  });
  return {
    blocked: spec.paused
      ? { reason: 'Paused', message: 'no new work starts while the IngressTLS is paused' }
      : nodes.blocked,
    steps: [...nodes.steps, ...changes, ...planOldCaDrop(spec, source, status)],
    nodes_done: nodes.done,
    targets: secrets.counts,
    failures: [...secrets.failures],
  };
}

type NodesPlan = { steps: readonly TlsRotationStep[]; done: number; blocked: PlanBody['blocked'] };

async function planNodes(
  ingress: IngressTls,
  { roller }: PlanDeps,
  { spec, source, status }: { spec: IngressTlsSpec; source: TlsSource; status: IngressTlsStatus },
): Promise<NodesPlan> {
  const { apiServerOIDC: oidc } = spec;
  if (!oidc.enabled) return { steps: [], done: 0, blocked: null };
  try {
    const job = { ingress, oidc, source, servedSinceMs: getOldCaGraceStartMs(status, source), status };
    const { steps, stopped } = await roller.plan(job);
    const rows = steps.flatMap(({ name, does, why }): TlsRotationStep[] =>
      does === 'done' ? [] : [{ kind: 'node', name, does, why }],
    );
    const blockingStep = rows.find(
      ({ does }) => does === 'wait' || does === 'stop' || does === 'unreachable',
    );
    const message =
      stopped === undefined
        ? blockingStep && `${blockingStep.name}: ${blockingStep.why}`
        : `${stopped.node}: ${stopped.step}: ${stopped.output}`;
    const reason = stopped === undefined ? 'NodesWait' : 'RolloutStopped';
    const done = steps.length - rows.length;
    return { steps: rows, done, blocked: message === undefined ? null : { reason, message } };
  } catch (cause) {
    const error = toColonnadeError(cause);
    if (error.retryable || error.code === 'internal') throw error;
    const reason = error.code === 'forbidden' ? 'NotAllowed' : 'NodesNotReachable';
    return { steps: [], done: 0, blocked: { reason, message: error.message } };
  }
}

function planOldCaDrop(
  { apiServerOIDC: oidc }: IngressTlsSpec,
  source: TlsSource,
  status: IngressTlsStatus,
): TlsRotationStep[] {
  if (!oidc.enabled) return [];
  const seconds = oidc.dropOldCAAfterSeconds;
  const servedSinceMs = getSecretsSyncedSinceMs(status, source);
  const buildSteps = (reason: string): TlsRotationStep[] => [
    { kind: 'old-ca', name: 'every node', does: 'drop', why: reason },
  ];
  if (servedSinceMs === undefined) return buildSteps(`${seconds} s after every Secret has changed`);
  if (shouldKeepOldCa(status)) return buildSteps('not while a host serves another certificate');
  const dropAtMs = getOldCaDropTimeMs({
    source: '',
    servedSinceMs,
    dropAfterMs: seconds * 1000,
    nowMs: Date.now(),
  });
  return dropAtMs === undefined ? [] : buildSteps(`at ${new Date(dropAtMs).toISOString()}`);
}

/** @throws ColonnadeError `not_found`, or `unavailable` before the first list completes */
function requireIngress({ watches }: Pick<PlanDeps, 'watches'>, name: string): IngressTls {
  if (!watches.ingresses.isSynced() || !watches.namespaces.isSynced())
    throw new ColonnadeError(
      'unavailable',
      'tls-rotator has not yet loaded its resources from the API server',
    );
  const ingress = watches.ingresses.get(name);
  if (ingress === undefined) throw createNotFoundError(name);
  return ingress;
}

function createNotFoundError(name: string): ColonnadeError {
  return new ColonnadeError('not_found', `there is no IngressTLS ${name}`);
}

/**
 * Formats an IngressTLS's status for callers on the bus. Anything that the API server accepted is used without
 * validation.
 */
function toTlsReport({ metadata, spec, status = {} }: IngressTls): IngressTlsReport {
  const { sourceSecretRef, paused = false } = spec as {
    sourceSecretRef: { namespace: string; name: string };
    paused?: boolean;
  };
  const {
    source,
    conditions = [],
    targets = {},
    failures = [],
    nodes = [],
    trust,
    observedGeneration = 0,
  } = status as IngressTlsStatus;
  return {
    name: metadata.name,
    paused,
    generation: metadata.generation ?? 0,
    observed_generation: observedGeneration,
    source: {
      namespace: sourceSecretRef.namespace,
      name: sourceSecretRef.name,
      ...(source === undefined ? {} : { fingerprint: source.fingerprint, not_after: source.notAfter }),
    },
    conditions: conditions.map(({ type, status: conditionStatus, reason, message, lastTransitionTime }) => ({
      type,
      status: conditionStatus,
      reason,
      message,
      since: lastTransitionTime,
    })),
    targets: { ...targets },
    failures: [...failures],
    nodes: nodes.map(({ name, address, phase, message = '', caHash = '', finishedAt = '' }) => ({
      name,
      address,
      phase,
      message,
      ca_hash: caHash,
      finished_at: finishedAt,
    })),
    ...(trust?.dropOldAt === undefined ? {} : { drop_old_at: trust.dropOldAt }),
  };
}

/** Lists the certificates that the ingress hosts and the API servers presented. */
function listServedCertificates({ status = {} }: IngressTls): NonNullable<IngressTlsReport['served']> {
  const { served, nodes = [] } = status as IngressTlsStatus;
  const { hosts = [], matching = 0, other = 0, unreachable = 0 } = served ?? {};
  return {
    hosts: [...hosts],
    hosts_left_off: matching + other + unreachable - hosts.length,
    api_servers: nodes.flatMap(({ name, fingerprint }) =>
      fingerprint === undefined ? [] : { node: name, fingerprint },
    ),
  };
}
