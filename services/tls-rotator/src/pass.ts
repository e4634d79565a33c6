import { ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import { CONFIRM, type KubeClient, RETRY } from './kube/client.ts';
import type { NodeRoller } from './nodes/plan-node.ts';
import { isBegun } from './nodes/status-rows.ts';
import type { Recorder } from './record/recorder.ts';
import { confirmCommand } from './remedies.ts';
import { findLoss, isFingerprintOf, readLeaf } from './rules/replacement.ts';
import { ownerOf, selectNamespaces } from './secrets/selection.ts';
import type { SecretSync, SyncJob } from './secrets/sync.ts';
import type { Prover } from './served/prover.ts';
import { servedVerdict } from './served/verdict.ts';
import { GRANT, type Source } from './source.ts';
import { type Allowed, type IngressTls, judgeSpec, mayWorkOnNodes, type Spec } from './spec.ts';
import type { Status } from './status.ts';
import type { Telemetry } from './telemetry.ts';
import type { Watches } from './watches.ts';

/** What a pass over an IngressTLS works with. */
export type PassDeps = {
  client: KubeClient;
  watches: Watches;
  sync: SecretSync;
  roller: NodeRoller;
  prover: Prover;
  allowed: Allowed;
  isLeader: () => boolean;
  telemetry: Telemetry;
  recorder: Recorder;
  resyncMs: number;
  /** The rotator's own namespace. */
  namespace: string;
  /** The rotator is being ended. */
  stop: AbortSignal;
};

/**
 * Whether a node was begun before `apiServerOIDC` was switched off, and can still be reached. It is finished all the
 * same, so that no node stays half done.
 */
export function isLeftBegun(
  { apiServerOIDC: oidc }: Spec,
  { nodes = [] }: Pick<Status, 'nodes'>,
  allowed: Allowed,
): boolean {
  return !oidc.enabled && oidc.ssh !== undefined && nodes.some(isBegun) && mayWorkOnNodes(oidc, allowed);
}

/**
 * Returns a function that says whether the watches have seen another source or spec since this call. They see none
 * while the API server is away. A spec with which the nodes cannot go on does not count.
 */
export function watchChanges(
  { metadata: { name } }: IngressTls,
  { sourceSecretRef: source }: Spec,
  { watches, allowed }: { watches: Watches; allowed: Allowed },
): () => boolean {
  const secrets = watches.secretsNamed(source.name);
  const version = () => secrets.get(`${source.namespace}/${source.name}`)?.resourceVersion;
  const generation = () => watches.ingresses.get(name)?.metadata.generation;
  const began = { version: version(), generation: generation() };
  const canGoOn = () => {
    const latest = watches.ingresses.get(name);
    return latest !== undefined && judgeSpec(latest, allowed).spec?.apiServerOIDC.ssh !== undefined;
  };
  return () => version() !== began.version || (generation() !== began.generation && canGoOn());
}

/** Since when every Secret holds this very source. */
export function servedSince({ trust }: Status, source: Source | undefined): number | undefined {
  if (source === undefined || trust?.fingerprint !== trustSign(source)) return undefined;
  return Date.parse(trust.servedSince);
}

/** Whether a host serves another certificate than the source. Nodes then keep the old CA, which that certificate may need. */
export function keepsOldCa(status: Status): boolean {
  return servedVerdict(status).reason === 'OtherCertificate';
}

/** From when `dropOldCAAfterSeconds` counts, in epoch milliseconds. Undefined: the old CA stays. */
export function dropCountsFrom(status: Status, source: Source | undefined): number | undefined {
  return keepsOldCa(status) ? undefined : servedSince(status, source);
}

/** Covers the whole served chain, because a leaf with another issuer needs other CAs. */
export function trustSign({ facts }: Source): string {
  return facts.chainFingerprint;
}

/**
 * What a sync of the Secrets of an IngressTLS has to know: which namespaces, whose they are, what is there.
 * @returns a text that says why, where the rotator may not list them
 * @throws ColonnadeError `unavailable`: they are not watched any more; `conflict`: the spec has changed
 */
export async function syncJobFor(
  ingress: IngressTls,
  spec: Spec,
  source: Source,
  { watches, allowed }: { watches: Watches; allowed: Allowed },
): Promise<SyncJob | string> {
  const { secretName } = spec;
  const secrets = watches.secretsNamed(secretName);
  try {
    await secrets.listed();
  } catch (thrown) {
    if (toColonnadeError(thrown).code !== 'forbidden') throw thrown;
    return `Secrets ${secretName} may not be listed: ${GRANT}`;
  }
  const namespaces = [...watches.namespaces.entries()].map(([, facts]) => facts);
  const labels = new Map(namespaces.map((facts) => [facts.name, facts.labels]));
  const claims = [...watches.ingresses.entries()].flatMap(([, other]) => claimOf(other, allowed) ?? []);
  const selection = selectNamespaces({ ...spec, source: spec.sourceSecretRef }, namespaces);
  // The spec may have changed during this pass. A namespace that has left it must not get the key.
  const latest = watches.ingresses.get(ingress.metadata.name)?.metadata;
  if (latest?.generation !== ingress.metadata.generation)
    throw new ColonnadeError('conflict', 'the IngressTLS has changed meanwhile');
  return {
    owner: ingress.metadata.uid,
    secretName,
    createIfMissing: spec.createIfMissing,
    data: source.data,
    selection,
    rivalIn(namespace) {
      const owner = ownerOf(claims, secretName, namespace, labels.get(namespace));
      return owner === ingress.metadata.name ? undefined : owner;
    },
    whyKeep: guardHosts(ingress, source),
    retry: ingress.metadata.annotations?.[RETRY],
    targets: {
      get: (namespace) => secrets.get(`${namespace}/${secretName}`),
      note: (secret) => secrets.note(secret),
    },
  };
}

/** Undefined for a source that a person has confirmed. */
function guardHosts({ metadata: { name, annotations } }: IngressTls, { facts }: Source): SyncJob['whyKeep'] {
  const next = readLeaf(facts.crt);
  if (next === undefined || isFingerprintOf(annotations?.[CONFIRM] ?? '', next.fingerprint)) return undefined;
  const remedy = `Exclude the namespace, correct the source, or confirm it: ${confirmCommand(name, next.fingerprint)}`;
  return (present) => {
    const loss = findLoss([present], next);
    return loss && `${loss}. This Secret is not written. ${remedy}`;
  };
}

/** One that is refused or on its way out claims nothing. */
function claimOf(ingress: IngressTls, allowed: Allowed) {
  const { metadata } = ingress;
  if (metadata.deletionTimestamp !== undefined) return undefined;
  const { spec } = judgeSpec(ingress, allowed);
  const { name, creationTimestamp = '' } = metadata;
  return spec && { ...spec, name, createdAtMs: Date.parse(creationTimestamp) };
}
