import { toColonnadeError } from '@colonnade/contracts';
import {
  CREATED_FOR,
  FIELD_MANAGER,
  type KubeClient,
  MERGE_PATCH,
  type Secret,
  secretPath,
  undefinedIfNotFound,
} from '../kube/client.ts';
import { hashOf } from '../rules/certificates.ts';
import { type Leaf, readLeaf } from '../rules/replacement.ts';

/** What is remembered of a Secret: hashes instead of keys, so that no private key stays in memory. */
export type TargetView = {
  uid: string;
  resourceVersion: string;
  /** The hash of `tls.crt` and `tls.key` as they stand in the object. */
  hash: string;
  /** Undefined: `tls.crt` holds no certificate. */
  leaf?: Leaf | undefined;
  immutable: boolean;
  /** Such as `kubernetes.io/tls`; it can never change. */
  type: string;
  /** UID of the IngressTLS it was made for; undefined: somebody else made it. */
  createdFor: string | undefined;
  /** The other field managers of `tls.crt` and `tls.key`. */
  writers: readonly string[];
};

export const TLS_TYPE = 'kubernetes.io/tls';

/** The two fields of a target, base64, as the source has them. */
export type TargetData = { 'tls.crt': string; 'tls.key': string };

/** Thousands of targets hold the same certificate, so it is read once. */
let last: { crt: string; leaf: Leaf | undefined } = { crt: '', leaf: undefined };

function leafOf(crt: string): Leaf | undefined {
  if (last.crt !== crt) last = { crt, leaf: readLeaf(Buffer.from(crt, 'base64')) };
  return last.leaf;
}

export function viewOf(secret: Secret): TargetView {
  const { metadata, immutable, type, data } = secret;
  return {
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    hash: dataHash({ 'tls.crt': data?.['tls.crt'] ?? '', 'tls.key': data?.['tls.key'] ?? '' }),
    leaf: leafOf(data?.['tls.crt'] ?? ''),
    immutable: immutable === true,
    type: type ?? 'Opaque',
    createdFor: metadata.annotations?.[CREATED_FOR],
    writers: (metadata.managedFields ?? []).flatMap(({ manager = FIELD_MANAGER, fieldsV1 }) => {
      const fields = { ...fieldsV1?.['f:data'], ...fieldsV1?.['f:stringData'] };
      return manager !== FIELD_MANAGER && ('f:tls.crt' in fields || 'f:tls.key' in fields) ? [manager] : [];
    }),
  };
}

/** The failure of an immutable target, with the command that ends it. */
export function immutableReason(namespace: string, secretName: string): string {
  return `the Secret is immutable: delete it (kubectl -n ${namespace} delete secret ${secretName}), then create it again or set createIfMissing`;
}

/** Equal for equal fields. */
export function dataHash(data: TargetData): string {
  return hashOf(`${data['tls.crt']}\n${data['tls.key']}`);
}

type WriteJob = {
  namespace: string;
  secretName: string;
  data: TargetData;
  /** What was seen last; undefined: nothing is there. */
  seen: TargetView | undefined;
  createIfMissing: boolean;
  /** UID of the IngressTLS. */
  owner: string;
  /** Why the Secret that is there must stay. */
  whyKeep?(seen: TargetView | undefined): string | undefined;
};

export type WriteResult =
  | { outcome: 'unchanged' | 'missing' }
  | { outcome: 'updated' | 'created'; secret: Secret }
  | { outcome: 'failed'; reason: string };

/** A write that finds another version is tried again with what is there then. */
const TRIES = 4;

/**
 * Brings one Secret to the source's fields. In an existing Secret, only `tls.crt` and `tls.key` change, and only if it
 * is unchanged since it was read. A fault of that one Secret is never thrown.
 * @throws ColonnadeError `unavailable`, `rate_limited`, `unauthorized`: a fault of the API server
 */
export async function writeTarget(client: KubeClient, job: WriteJob): Promise<WriteResult> {
  const wanted = dataHash(job.data);
  let { seen } = job;
  for (let tries = 1; ; tries += 1) {
    if (seen?.hash === wanted) return { outcome: 'unchanged' };
    if (seen?.immutable) return { outcome: 'failed', reason: immutableReason(job.namespace, job.secretName) };
    const kept = job.whyKeep?.(seen);
    if (kept !== undefined) return { outcome: 'failed', reason: kept };
    if (seen === undefined && !job.createIfMissing) return { outcome: 'missing' };
    try {
      return seen === undefined ? await create(client, job) : await patch(client, job, seen);
    } catch (thrown) {
      const error = toColonnadeError(thrown);
      // An admission webhook that is down may guard this namespace only. The others must not wait for it.
      if (error.message.includes('failed calling webhook'))
        return { outcome: 'failed', reason: error.message };
      if (error.retryable || error.code === 'unauthorized' || error.code === 'internal') throw error;
      if ((error.code !== 'conflict' && error.code !== 'not_found') || tries === TRIES)
        return { outcome: 'failed', reason: error.message };
      if (error.code === 'not_found' && seen === undefined)
        return { outcome: 'failed', reason: 'the namespace is gone' };
    }
    seen = await look(client, job);
  }
}

async function create(
  client: KubeClient,
  { namespace, secretName, data, owner }: WriteJob,
): Promise<WriteResult> {
  const body = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: TLS_TYPE,
    metadata: { name: secretName, namespace, annotations: { [CREATED_FOR]: owner } },
    data,
  };
  const secret = await client.request<Secret>('POST', secretPath(namespace), { body });
  return { outcome: 'created', secret };
}

async function patch(client: KubeClient, job: WriteJob, seen: TargetView): Promise<WriteResult> {
  const body = { metadata: { resourceVersion: seen.resourceVersion }, data: job.data };
  const path = secretPath(job.namespace, job.secretName);
  const secret = await client.request<Secret>('PATCH', path, { body, type: MERGE_PATCH });
  return { outcome: 'updated', secret };
}

async function look(
  client: KubeClient,
  { namespace, secretName }: WriteJob,
): Promise<TargetView | undefined> {
  const path = secretPath(namespace, secretName);
  const secret = await client.request<Secret>('GET', path).catch(undefinedIfNotFound);
  return secret && viewOf(secret);
}

/**
 * Deletes a Secret that was made for this IngressTLS, if it is still the one that was seen. One that others made, or
 * that was made anew meanwhile, is not touched.
 * @returns whether it went
 */
export async function deleteOurs(
  client: KubeClient,
  {
    namespace,
    secretName,
    seen,
    owner,
  }: { namespace: string; secretName: string; seen: TargetView; owner: string },
): Promise<boolean> {
  if (seen.createdFor !== owner) return false;
  const preconditions = { uid: seen.uid, resourceVersion: seen.resourceVersion };
  const gone = client.request('DELETE', secretPath(namespace, secretName), { body: { preconditions } });
  return await gone.then(() => true).catch((thrown) => undefinedIfNotFound(thrown) ?? false);
}
