import { ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import { CONFIRM_ANNOTATION, type KubeClient, RETRY_ANNOTATION } from './kube/client.ts';
import type { NodeRoller } from './nodes/plan-node.ts';
import { isNodeInProgress } from './nodes/status-rows.ts';
import type { ActivityRecorder } from './record/recorder.ts';
import { formatConfirmCommand } from './remedies.ts';
import { findReplacementRisk, matchesFingerprint, parseLeafCertificate } from './rules/leaf-certificate.ts';
import { findSecretOwner, selectNamespaces } from './secrets/selection.ts';
import type { SecretSync, SecretSyncJob } from './secrets/sync.ts';
import type { HostChecker } from './served/host-checker.ts';
import { evaluateServed } from './served/served-condition.ts';
import { GRANT_ACCESS_HINT, type TlsSource } from './source.ts';
import {
  type Allowlist,
  type IngressTls,
  type IngressTlsSpec,
  isNodeWorkAllowed,
  validateSpec,
} from './spec.ts';
import type { IngressTlsStatus } from './status.ts';
import type { Telemetry } from './telemetry.ts';
import type { Watches } from './watches.ts';

export type ReconcileDeps = {
  client: KubeClient;
  watches: Watches;
  sync: SecretSync;
  roller: NodeRoller;
  hostChecker: HostChecker;
  allowed: Allowlist;
  isLeader: () => boolean;
  telemetry: Telemetry;
  recorder: ActivityRecorder;
  resyncMs: number;
  namespace: string;
  /** Aborted when the rotator shuts down. */
  stop: AbortSignal;
};

/**
 * Whether `apiServerOIDC` was disabled while work on a node was in progress, and the spec still gives access to that
 * node. The work is finished anyway, so that no node is left half done.
 */
export function hasLeftoverNodeWork(
  { apiServerOIDC: oidc }: IngressTlsSpec,
  { nodes = [] }: Pick<IngressTlsStatus, 'nodes'>,
  allowed: Allowlist,
): boolean {
  return (
    !oidc.enabled &&
    oidc.ssh !== undefined &&
    nodes.some(isNodeInProgress) &&
    isNodeWorkAllowed(oidc, allowed)
  );
}

/**
 * Returns a function that reports whether the source or spec has changed since this call. The watches see no changes
 * while the API server is down. A new spec counts only if it still gives access to the nodes.
 */
export function createSourceOrSpecChangeDetector(
  { metadata: { name } }: IngressTls,
  { sourceSecretRef: source }: IngressTlsSpec,
  { watches, allowed }: { watches: Watches; allowed: Allowlist },
): () => boolean {
  const secrets = watches.watchSecrets(source.name);
  const getVersion = () => secrets.get(`${source.namespace}/${source.name}`)?.resourceVersion;
  const getGeneration = () => watches.ingresses.get(name)?.metadata.generation;
  const initial = { version: getVersion(), generation: getGeneration() };
  const canContinue = () => {
    const latest = watches.ingresses.get(name);
    return latest !== undefined && validateSpec(latest, allowed).spec?.apiServerOIDC.ssh !== undefined;
  };
  return () => getVersion() !== initial.version || (getGeneration() !== initial.generation && canContinue());
}

/** Returns when all Secrets were first seen to hold exactly this source, in epoch milliseconds. */
export function getSecretsSyncedSinceMs(
  { trust }: IngressTlsStatus,
  source: TlsSource | undefined,
): number | undefined {
  if (source === undefined || trust?.fingerprint !== getSourceChainFingerprint(source)) return undefined;
  return Date.parse(trust.servedSince);
}

/**
 * Whether a host serves a certificate other than the source's. If so, nodes keep the old CA, which that certificate may
 * need.
 */
export function shouldKeepOldCa(status: IngressTlsStatus): boolean {
  return evaluateServed(status).reason === 'OtherCertificate';
}

/**
 * Returns the start of the `dropOldCAAfterSeconds` period in epoch milliseconds, or undefined if the old CA must stay.
 */
export function getOldCaGraceStartMs(
  status: IngressTlsStatus,
  source: TlsSource | undefined,
): number | undefined {
  return shouldKeepOldCa(status) ? undefined : getSecretsSyncedSinceMs(status, source);
}

/** Fingerprints the whole served chain, because a leaf with a different issuer needs different CAs. */
export function getSourceChainFingerprint({ facts }: TlsSource): string {
  return facts.chainFingerprint;
}

/**
 * Collects the input for syncing an IngressTLS's Secrets: the target namespaces, their owners and their current
 * contents.
 * @returns the job, or an explanation if the rotator is not allowed to list the Secrets
 * @throws ColonnadeError `unavailable` if the Secrets are no longer watched, or `conflict` if the spec has changed
 */
export async function buildSecretSyncJob(
  ingress: IngressTls,
  spec: IngressTlsSpec,
  source: TlsSource,
  { watches, allowed }: { watches: Watches; allowed: Allowlist },
): Promise<SecretSyncJob | string> {
  const { secretName } = spec;
  const secrets = watches.watchSecrets(secretName);
  try {
    await secrets.waitUntilListed();
  } catch (error) {
    if (toColonnadeError(error).code !== 'forbidden') throw error;
    return `tls-rotator is not allowed to list Secrets named ${secretName}: ${GRANT_ACCESS_HINT}`;
  }
  const namespaces = [...watches.namespaces.entries()].map(([, facts]) => facts);
  const labels = new Map(namespaces.map((facts) => [facts.name, facts.labels]));
  const claims = [...watches.ingresses.entries()].flatMap(([, other]) => toSecretClaim(other, allowed) ?? []);
  const selection = selectNamespaces({ ...spec, source: spec.sourceSecretRef }, namespaces);
  // The spec may have changed during this pass, and a namespace that was removed from it must not receive the key.
  const latest = watches.ingresses.get(ingress.metadata.name)?.metadata;
  if (latest?.generation !== ingress.metadata.generation)
    throw new ColonnadeError('conflict', 'the IngressTLS changed while it was being processed');
  return {
    owner: ingress.metadata.uid,
    secretName,
    createIfMissing: spec.createIfMissing,
    data: source.data,
    selection,
    findOtherOwner(namespace) {
      const owner = findSecretOwner(claims, secretName, namespace, labels.get(namespace));
      return owner === ingress.metadata.name ? undefined : owner;
    },
    findKeepReason: createHostGuard(ingress, source),
    retry: ingress.metadata.annotations?.[RETRY_ANNOTATION],
    targets: {
      get: (namespace) => secrets.get(`${namespace}/${secretName}`),
      recordWrite: (secret) => secrets.recordWrite(secret),
    },
  };
}

/**
 * Returns a check that protects a target's existing certificate, or undefined if an operator has confirmed the source.
 */
function createHostGuard(
  { metadata: { name, annotations } }: IngressTls,
  { facts }: TlsSource,
): SecretSyncJob['findKeepReason'] {
  const nextLeaf = parseLeafCertificate(facts.crt);
  if (
    nextLeaf === undefined ||
    matchesFingerprint(annotations?.[CONFIRM_ANNOTATION] ?? '', nextLeaf.fingerprint)
  )
    return undefined;
  const remedy = `Exclude the namespace, correct the source, or confirm it: ${formatConfirmCommand(name, nextLeaf.fingerprint)}`;
  return (currentLeaf) => {
    const risk = findReplacementRisk([currentLeaf], nextLeaf);
    return risk && `${risk}. This Secret was not written. ${remedy}`;
  };
}

/** An IngressTLS that was rejected or is being deleted claims no Secrets. */
function toSecretClaim(ingress: IngressTls, allowed: Allowlist) {
  const { metadata } = ingress;
  if (metadata.deletionTimestamp !== undefined) return undefined;
  const { spec } = validateSpec(ingress, allowed);
  const { name, creationTimestamp = '' } = metadata;
  return spec && { ...spec, name, createdAtMs: Date.parse(creationTimestamp) };
}
