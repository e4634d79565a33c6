import { deleteOwnedSecrets, finalizeDeletedIngressTls } from './clean-up.ts';
import { computeStatus, type ReconcileResult } from './compute-status.ts';
import { readConfirmedSource } from './confirmation.ts';
import { FINALIZER, ingressTlsPath, MERGE_PATCH } from './kube/client.ts';
import type { RolloutResult } from './nodes/plan-node.ts';
import {
  buildSecretSyncJob,
  createSourceOrSpecChangeDetector,
  getOldCaGraceStartMs,
  getSecretsSyncedSinceMs,
  getSourceChainFingerprint,
  hasLeftoverNodeWork,
  type ReconcileDeps,
  shouldKeepOldCa,
} from './reconcile-pass.ts';
import { withRemedy } from './remedies.ts';
import { getOldCaDropTimeMs } from './rules/rollout.ts';
import type { SecretSyncJob, SyncResult } from './secrets/sync.ts';
import type { SourceResult, TlsSource } from './source.ts';
import { type IngressTls, type IngressTlsSpec, validateSpec } from './spec.ts';
import {
  buildStatusPatch,
  computeConditions,
  getKubeTimestamp,
  type IngressTlsStatus,
  isSameStatus,
} from './status.ts';

const SOON_MS = 100;

/**
 * Runs one pass over an IngressTLS: it reads the source, and then updates the nodes, the Secrets and the status. Nodes
 * come first so that they trust a certificate before it is served.
 * @returns the maximum delay before the next pass, in milliseconds
 * @throws ColonnadeError such as `unavailable` if the pass should be retried
 */
export async function reconcile(name: string, deps: ReconcileDeps): Promise<number> {
  const { watches, resyncMs } = deps;
  const ingress = watches.ingresses.get(name);
  if (ingress === undefined || !deps.isLeader()) return resyncMs;
  await Promise.all([watches.namespaces.synced, watches.ingresses.synced]);
  if (ingress.metadata.deletionTimestamp !== undefined) return finalizeDeletedIngressTls(ingress, deps);
  if (!ingress.metadata.finalizers?.includes(FINALIZER)) await addFinalizer(ingress, deps);
  const passResult = await runPass(ingress, deps);
  const status = await writeStatus(watches.ingresses.get(name) ?? ingress, passResult, deps);
  deps.telemetry.passEnded(name);
  // Dropping the old CA may be overdue by now.
  if (shouldKeepOldCa((ingress.status ?? {}) as IngressTlsStatus) && !shouldKeepOldCa(status)) return SOON_MS;
  return Math.min(passResult.requeueMs ?? resyncMs, resyncMs);
}

async function runPass(ingress: IngressTls, deps: ReconcileDeps): Promise<ReconcileResult> {
  const status = (ingress.status ?? {}) as IngressTlsStatus;
  const { spec, refused } = validateSpec(ingress, deps.allowed);
  if (refused !== undefined) return { refused };
  const sourceResult = await readConfirmedSource(ingress, spec, deps);
  const source = sourceResult.ok ? sourceResult.source : undefined;
  const servedSinceMs = getSecretsSyncedSinceMs(status, source);
  const isOutdated = createSourceOrSpecChangeDetector(ingress, spec, deps);
  const nodes = await rollNodes(ingress, deps, { spec, sourceResult, source, status, isOutdated });
  const base: ReconcileResult = {
    paused: spec.paused,
    verify: spec.verify,
    source: sourceResult,
    ...(nodes === undefined ? {} : { nodes, requeueMs: nodes.requeueMs }),
  };
  const { enabled } = spec.apiServerOIDC;
  if (!sourceResult.ok && sourceResult.validAtMs !== undefined)
    base.requeueMs = Math.min(
      base.requeueMs ?? deps.resyncMs,
      Math.max(SOON_MS, sourceResult.validAtMs - Date.now()),
    );
  if (!sourceResult.ok || spec.paused || (enabled && nodes?.state !== 'done')) return base;
  if (servedSinceMs === undefined && status.trust !== undefined) await clearTrust(ingress, deps);
  const job = await buildSecretSyncJob(ingress, spec, sourceResult.source, deps);
  if (typeof job === 'string') return { ...base, denied: job };
  const secrets = await syncSecrets(ingress, spec, job, deps);
  const namespaces = job.selection.targets.filter((namespace) => job.findOtherOwner(namespace) === undefined);
  const check = { spec, namespaces, expected: sourceResult.source.facts.leafFingerprint };
  const hostCheck = spec.verify.enabled ? deps.hostChecker.poll(ingress, check) : undefined;
  const trust = computeTrustStatus(spec, sourceResult.source, secrets, servedSinceMs);
  const retryMs =
    secrets.retryAtMs === undefined ? undefined : Math.max(SOON_MS, secrets.retryAtMs - Date.now());
  const delaysMs = [base.requeueMs, retryMs, trust?.requeueMs, hostCheck?.requeueMs].filter(
    (ms) => ms !== undefined,
  );
  return {
    ...base,
    secrets,
    served: hostCheck?.served,
    ...(trust === undefined ? {} : { trust }),
    ...(delaysMs.length === 0 ? {} : { requeueMs: Math.min(...delaysMs) }),
  };
}

async function rollNodes(
  ingress: IngressTls,
  deps: ReconcileDeps,
  job: {
    spec: IngressTlsSpec;
    sourceResult: SourceResult;
    source: TlsSource | undefined;
    status: IngressTlsStatus;
    isOutdated: () => boolean;
  },
): Promise<RolloutResult | undefined> {
  const { spec, sourceResult, source, status, isOutdated } = job;
  const { enabled } = spec.apiServerOIDC;
  const { roller, isLeader, watches, stop } = deps;
  if (!enabled && !hasLeftoverNodeWork(spec, status, deps.allowed)) return undefined;
  const finishOnly = !enabled || spec.paused || source === undefined || !isLeader();
  const onProgress = async (nodes: RolloutResult) => {
    const latest = watches.ingresses.get(ingress.metadata.name) ?? ingress;
    // The API server that is restarting may be the one we talk to. If the write fails, the next pass updates the
    // status.
    await writeStatus(
      latest,
      { source: sourceResult, nodes, paused: spec.paused, verify: spec.verify },
      deps,
    ).catch(() => undefined);
  };
  return roller.roll({
    ingress,
    oidc: spec.apiServerOIDC,
    source,
    servedSinceMs: getOldCaGraceStartMs(status, source),
    finishOnly,
    status,
    onProgress,
    isOutdated,
    stop,
  });
}

async function syncSecrets(
  ingress: IngressTls,
  spec: IngressTlsSpec,
  job: SecretSyncJob,
  deps: ReconcileDeps,
): Promise<SyncResult> {
  const { sync, recorder } = deps;
  const { secretName } = spec;
  const result = await sync.run(job);
  await recorder.secretsChanged(ingress, secretName, result.written);
  if (spec.deletionPolicy === 'Delete') {
    const targetNamespaces = new Set([...job.selection.targets, ...job.selection.terminating]);
    await deleteOwnedSecrets(ingress, spec, (namespace) => !targetNamespaces.has(namespace), deps);
  }
  return result;
}

/**
 * Clears `status.trust` before the first Secret changes, because a mix of old and new certificates is served from then
 * on. Otherwise, if the source were reverted, it would appear to have been served all along, and the new certificate's
 * CA would be dropped immediately.
 */
function clearTrust(ingress: IngressTls, deps: ReconcileDeps): Promise<void> {
  return patchStatus(ingress, { trust: null }, deps);
}

async function patchStatus(
  { metadata }: IngressTls,
  status: object,
  { client, watches }: ReconcileDeps,
): Promise<void> {
  const path = ingressTlsPath(metadata.name, 'status');
  const body = { status };
  watches.ingresses.recordWrite(await client.request<IngressTls>('PATCH', path, { body, type: MERGE_PATCH }));
}

function computeTrustStatus(
  spec: IngressTlsSpec,
  source: TlsSource,
  secrets: SyncResult,
  servedSinceMs: number | undefined,
): ReconcileResult['trust'] {
  const { failed, contested } = secrets.counts;
  // Keep the old CA while any Secret may still hold the old certificate.
  if (failed + contested > 0 && servedSinceMs === undefined) return undefined;
  const sinceMs = servedSinceMs ?? Math.floor(Date.now() / 1000) * 1000;
  const { enabled, dropOldCAAfterSeconds } = spec.apiServerOIDC;
  const base = {
    fingerprint: getSourceChainFingerprint(source),
    servedSince: new Date(sinceMs).toISOString(),
  };
  if (!enabled) return base;
  const nowMs = Date.now();
  const dropAtMs = getOldCaDropTimeMs({
    source: '',
    servedSinceMs: sinceMs,
    dropAfterMs: dropOldCAAfterSeconds * 1000,
    nowMs,
  });
  // The drop is already due, so leave it to the next pass.
  if (dropAtMs === undefined) return servedSinceMs === undefined ? { ...base, requeueMs: SOON_MS } : base;
  return {
    ...base,
    dropOldAt: new Date(dropAtMs).toISOString(),
    requeueMs: Math.max(SOON_MS, dropAtMs - nowMs),
  };
}

async function addFinalizer({ metadata }: IngressTls, { client, watches }: ReconcileDeps): Promise<void> {
  const finalizers = [...(metadata.finalizers ?? []), FINALIZER];
  const body = { metadata: { resourceVersion: metadata.resourceVersion, finalizers } };
  watches.ingresses.recordWrite(
    await client.request<IngressTls>('PATCH', ingressTlsPath(metadata.name), { body, type: MERGE_PATCH }),
  );
}

/** Writes the status if it has changed, and emits events for the changes. */
async function writeStatus(
  ingress: IngressTls,
  passResult: ReconcileResult,
  deps: ReconcileDeps,
): Promise<IngressTlsStatus> {
  const before = (ingress.status ?? {}) as IngressTlsStatus;
  const generation = ingress.metadata.generation ?? 0;
  const { fields, verdicts } = computeStatus(before, passResult);
  const verdictsWithRemedy = withRemedy(verdicts, ingress, deps.namespace);
  const conditions = computeConditions(
    before.conditions ?? [],
    verdictsWithRemedy,
    generation,
    getKubeTimestamp(),
  );
  const after: IngressTlsStatus = { ...fields, observedGeneration: generation, conditions };
  const stages = passResult.source?.ok ? passResult.source.source.facts.stages : undefined;
  deps.telemetry.recordStatus({ name: ingress.metadata.name, status: after, stages });
  const isSame = isSameStatus(before, after);
  if (isSame && !passResult.secrets?.written.length) return after;
  if (!isSame) await patchStatus(ingress, buildStatusPatch(before, after), deps);
  // Events report the counts from this pass.
  const reportedStatus =
    passResult.secrets === undefined ? after : { ...after, targets: passResult.secrets.counts };
  await deps.recorder.statusChanged(ingress, before, reportedStatus);
  return after;
}
