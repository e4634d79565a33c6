import { FINALIZER, ingressTlsPath, MERGE_PATCH, undefinedIfNotFound } from './kube/client.ts';
import type { RollResult } from './nodes/plan-node.ts';
import { isLeftBegun, type PassDeps } from './pass.ts';
import type { SecretChange } from './record/recorder.ts';
import { deleteOurs } from './secrets/write-target.ts';
import { type IngressTls, mayWorkOnNodes, parseSpec, type Spec } from './spec.ts';
import type { Status } from './status.ts';

/** Between two tries to reach a node that holds a deletion up. */
const AGAIN_MS = 5000;

/**
 * Cleans up a deleted IngressTLS. A node that was begun is finished first. Then our Secrets are deleted, if the spec
 * says so. Others' Secrets are not touched.
 * @returns when to look again, milliseconds
 */
export async function cleanUp(ingress: IngressTls, deps: PassDeps): Promise<number> {
  const { metadata } = ingress;
  if (!metadata.finalizers?.includes(FINALIZER)) return deps.resyncMs;
  const spec = readable(ingress);
  const held = spec === undefined ? undefined : await finishNodes(ingress, spec, deps);
  if (held !== undefined) {
    deps.telemetry.deletionWaits({ name: metadata.name, message: held.message });
    return Math.max(held.againMs ?? 0, AGAIN_MS);
  }
  if (spec?.deletionPolicy === 'Delete') await deleteAllOurs(ingress, spec, () => true, deps);
  const finalizers = metadata.finalizers.filter((name) => name !== FINALIZER);
  const body = { metadata: { resourceVersion: metadata.resourceVersion, finalizers } };
  await deps.client
    .request('PATCH', ingressTlsPath(metadata.name), { body, type: MERGE_PATCH })
    .catch(undefinedIfNotFound);
  deps.sync.forget(metadata.uid);
  deps.roller.forget(metadata.uid);
  deps.prover.forget(metadata.uid);
  await deps.recorder.removed(ingress);
  return deps.resyncMs;
}

/** A spec that is no longer allowed may have left Secrets behind. An unreadable spec has done nothing. */
function readable(ingress: IngressTls): Spec | undefined {
  try {
    return parseSpec(ingress);
  } catch {
    return undefined;
  }
}

/** @returns what is still to be waited for */
async function finishNodes(
  ingress: IngressTls,
  spec: Spec,
  { allowed, roller, stop }: PassDeps,
): Promise<RollResult | undefined> {
  const { apiServerOIDC: oidc } = spec;
  const status = (ingress.status ?? {}) as Status;
  if (!oidc.enabled && !isLeftBegun(spec, status, allowed)) return undefined;
  if (!mayWorkOnNodes(oidc, allowed)) return undefined;
  const nobody = { source: undefined, servedSinceMs: undefined, onProgress: async () => {} };
  const job = { ingress, oidc, status, ...nobody, finishOnly: true, isOutdated: () => false, stop };
  const result = await roller.roll(job);
  return result.unfinished ? result : undefined;
}

/** Deletes the Secrets that were made for this IngressTLS in the namespaces asked for. */
export async function deleteAllOurs(
  ingress: IngressTls,
  { secretName }: Spec,
  isWanted: (namespace: string) => boolean,
  { client, watches, recorder }: PassDeps,
): Promise<void> {
  const secrets = watches.secretsNamed(secretName);
  await secrets.listed();
  const { uid: owner } = ingress.metadata;
  const gone: SecretChange[] = [];
  for (const [key, seen] of [...secrets.entries()]) {
    const namespace = key.split('/', 1)[0] as string;
    if (seen.createdFor !== owner || !isWanted(namespace)) continue;
    if (await deleteOurs(client, { namespace, secretName, seen, owner }))
      gone.push({ namespace, outcome: 'deleted' });
  }
  await recorder.secretsChanged(ingress, secretName, gone);
}
