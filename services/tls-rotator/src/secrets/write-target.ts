import { toColonnadeError } from '@colonnade/contracts';
import {
  CREATED_FOR_ANNOTATION,
  FIELD_MANAGER,
  type KubeClient,
  type KubeSecret,
  MERGE_PATCH,
  secretPath,
  undefinedIfNotFound,
} from '../kube/client.ts';
import { isTrustedBy, sha256Hex } from '../rules/certificates.ts';
import { type LeafCertificate, parseLeafCertificate } from '../rules/leaf-certificate.ts';

/** The cached view of a Secret. It holds a hash instead of the data, so that no private key stays in memory. */
export type CachedSecretSummary = {
  uid: string;
  resourceVersion: string;
  /** The hash of the Secret's base64 `tls.crt` and `tls.key`. */
  hash: string;
  /** Undefined if `tls.crt` does not contain a certificate. */
  leaf?: LeafCertificate | undefined;
  /** Whether the Secret's own `ca.crt` trusts its `tls.crt`. Undefined if it has no `ca.crt`. */
  isCaMatching?: boolean | undefined;
  immutable: boolean;
  /** The Secret's type, such as `kubernetes.io/tls`, which can never change. */
  type: string;
  /** The UID of the IngressTLS that created the Secret, or undefined if something else created it. */
  createdFor: string | undefined;
  /** The other field managers of `tls.crt` and `tls.key`. */
  writers: readonly string[];
};

export const TLS_TYPE = 'kubernetes.io/tls';

/** The two base64-encoded fields that are copied from the source to a target. */
export type TargetData = { 'tls.crt': string; 'tls.key': string };

/** Caches the last parsed certificate, because thousands of targets hold the same one. */
let cachedLeaf: { crt: string; leaf: LeafCertificate | undefined } = { crt: '', leaf: undefined };

function parseLeafCached(crt: string): LeafCertificate | undefined {
  if (cachedLeaf.crt !== crt) cachedLeaf = { crt, leaf: parseLeafCertificate(Buffer.from(crt, 'base64')) };
  return cachedLeaf.leaf;
}

let cachedMatch = { crt: '', ca: '', isMatch: false };

function isCaMatching(crt: string, ca: string): boolean | undefined {
  if (ca === '') return undefined;
  const decodeBase64 = (base64: string) => Buffer.from(base64, 'base64').toString();
  if (cachedMatch.crt !== crt || cachedMatch.ca !== ca)
    cachedMatch = { crt, ca, isMatch: isTrustedBy(decodeBase64(crt), decodeBase64(ca)) };
  return cachedMatch.isMatch;
}

export function toCachedSecretSummary(secret: KubeSecret): CachedSecretSummary {
  const { metadata, immutable, type, data } = secret;
  return {
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    hash: hashTargetData({ 'tls.crt': data?.['tls.crt'] ?? '', 'tls.key': data?.['tls.key'] ?? '' }),
    leaf: parseLeafCached(data?.['tls.crt'] ?? ''),
    isCaMatching: isCaMatching(data?.['tls.crt'] ?? '', data?.['ca.crt'] ?? ''),
    immutable: immutable === true,
    type: type ?? 'Opaque',
    createdFor: metadata.annotations?.[CREATED_FOR_ANNOTATION],
    writers: (metadata.managedFields ?? []).flatMap(({ manager = FIELD_MANAGER, fieldsV1 }) => {
      const fields = { ...fieldsV1?.['f:data'], ...fieldsV1?.['f:stringData'] };
      return manager !== FIELD_MANAGER && ('f:tls.crt' in fields || 'f:tls.key' in fields) ? [manager] : [];
    }),
  };
}

/** Explains that a target is immutable, and gives the command that fixes it. */
export function describeImmutableSecret(namespace: string, secretName: string): string {
  return `the Secret is immutable: delete it (kubectl -n ${namespace} delete secret ${secretName}), then create it again or set createIfMissing`;
}

export function hashTargetData(data: TargetData): string {
  return sha256Hex(`${data['tls.crt']}\n${data['tls.key']}`);
}

type WriteJob = {
  namespace: string;
  secretName: string;
  data: TargetData;
  /** The last known state of the Secret, or undefined if it does not exist. */
  existing: CachedSecretSummary | undefined;
  createIfMissing: boolean;
  /** The UID of the IngressTLS. */
  owner: string;
  /** Returns the reason, if any, that the existing Secret must not be overwritten. */
  findKeepReason?(existing: CachedSecretSummary | undefined): string | undefined;
};

export type TargetSecretWriteResult =
  | { outcome: 'unchanged' | 'missing' }
  | { outcome: 'updated' | 'created'; secret: KubeSecret }
  | { outcome: 'failed'; reason: string };

/** A write that hits a version conflict is retried against the latest version. */
const MAX_ATTEMPTS = 4;

/**
 * Copies the source's fields to one Secret. In an existing Secret, only `tls.crt` and `tls.key` are written, and only
 * if the Secret has not changed since it was read. Problems specific to this Secret are returned, not thrown.
 * @throws ColonnadeError `unavailable`, `rate_limited` or `unauthorized` for problems with the API server
 */
export async function writeTargetSecret(client: KubeClient, job: WriteJob): Promise<TargetSecretWriteResult> {
  const desiredHash = hashTargetData(job.data);
  let { existing } = job;
  for (let tries = 1; ; tries += 1) {
    if (existing?.hash === desiredHash) return { outcome: 'unchanged' };
    if (existing?.immutable)
      return { outcome: 'failed', reason: describeImmutableSecret(job.namespace, job.secretName) };
    const keepReason = job.findKeepReason?.(existing);
    if (keepReason !== undefined) return { outcome: 'failed', reason: keepReason };
    if (existing === undefined && !job.createIfMissing) return { outcome: 'missing' };
    try {
      return existing === undefined
        ? await createSecret(client, job)
        : await patchSecret(client, job, existing);
    } catch (cause) {
      const error = toColonnadeError(cause);
      // A failing admission webhook may cover only this namespace, so it must not hold up the others.
      if (error.message.includes('failed calling webhook'))
        return { outcome: 'failed', reason: error.message };
      if (error.retryable || error.code === 'unauthorized' || error.code === 'internal') throw error;
      if ((error.code !== 'conflict' && error.code !== 'not_found') || tries === MAX_ATTEMPTS)
        return { outcome: 'failed', reason: error.message };
      if (error.code === 'not_found' && existing === undefined)
        return { outcome: 'failed', reason: 'the namespace no longer exists' };
    }
    existing = await fetchTargetView(client, job);
  }
}

async function createSecret(
  client: KubeClient,
  { namespace, secretName, data, owner }: WriteJob,
): Promise<TargetSecretWriteResult> {
  const body = {
    apiVersion: 'v1',
    kind: 'Secret',
    type: TLS_TYPE,
    metadata: { name: secretName, namespace, annotations: { [CREATED_FOR_ANNOTATION]: owner } },
    data,
  };
  const secret = await client.request<KubeSecret>('POST', secretPath(namespace), { body });
  return { outcome: 'created', secret };
}

async function patchSecret(
  client: KubeClient,
  job: WriteJob,
  existing: CachedSecretSummary,
): Promise<TargetSecretWriteResult> {
  const body = { metadata: { resourceVersion: existing.resourceVersion }, data: job.data };
  const path = secretPath(job.namespace, job.secretName);
  const secret = await client.request<KubeSecret>('PATCH', path, { body, type: MERGE_PATCH });
  return { outcome: 'updated', secret };
}

async function fetchTargetView(
  client: KubeClient,
  { namespace, secretName }: WriteJob,
): Promise<CachedSecretSummary | undefined> {
  const path = secretPath(namespace, secretName);
  const secret = await client.request<KubeSecret>('GET', path).catch(undefinedIfNotFound);
  return secret && toCachedSecretSummary(secret);
}

/**
 * Deletes a Secret that was created for this IngressTLS, provided that it has not changed since it was last seen.
 * Secrets that were created or recreated by others are left alone.
 * @returns whether the Secret was deleted
 */
export async function deleteOwnedSecret(
  client: KubeClient,
  {
    namespace,
    secretName,
    existing,
    owner,
  }: { namespace: string; secretName: string; existing: CachedSecretSummary; owner: string },
): Promise<boolean> {
  if (existing.createdFor !== owner) return false;
  const preconditions = { uid: existing.uid, resourceVersion: existing.resourceVersion };
  const deletion = client.request('DELETE', secretPath(namespace, secretName), { body: { preconditions } });
  return await deletion.then(() => true).catch((error) => undefinedIfNotFound(error) ?? false);
}
