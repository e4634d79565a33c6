import { toColonnadeError } from '@colonnade/contracts';
import { type KubeClient, type KubeSecret, secretPath, undefinedIfNotFound } from './kube/client.ts';
import { checkSource, type SourceProblem, type ValidatedSourceMaterial } from './rules/certificates.ts';
import type { TargetData } from './secrets/write-target.ts';
import type { IngressTlsSpec } from './spec.ts';

export type TlsSource = {
  facts: ValidatedSourceMaterial;
  /** The validated fields in base64. Targets receive exactly these bytes. */
  data: TargetData;
  caKey: string | undefined;
};

export type SourceResult =
  | { ok: true; source: TlsSource }
  | {
      ok: false;
      reason: string;
      message: string;
      /** When the source will become valid, in epoch milliseconds. */
      validAtMs?: number;
      /** The source as it will be at `validAtMs`. */
      upcomingSource?: TlsSource;
      /** Whether a target's certificate expires before `validAtMs`. */
      leavesGap?: boolean;
    };

/**
 * Reads and validates the source Secret. Its contents are not kept beyond one pass.
 * @throws ColonnadeError such as `unavailable` if the API server cannot provide the source
 */
export async function readSource(client: KubeClient, spec: IngressTlsSpec): Promise<SourceResult> {
  const { namespace, name } = spec.sourceSecretRef;
  const secretRef = `${namespace}/${name}`;
  const secret = await client.request<KubeSecret>('GET', secretPath(namespace, name)).catch((error) => {
    return toColonnadeError(error).code === 'forbidden' ? 'forbidden' : undefinedIfNotFound(error);
  });
  if (secret === 'forbidden')
    return {
      ok: false,
      reason: 'SourceForbidden',
      message: `tls-rotator is not allowed to read ${secretRef}: ${GRANT_ACCESS_HINT}`,
    };
  if (secret === undefined || secret.metadata.deletionTimestamp !== undefined)
    return { ok: false, reason: 'SourceMissing', message: `there is no Secret ${secretRef}` };
  return validateSourceSecret(secret, spec, secretRef);
}

/** The advice to give when the API server denies access to a Secret. */
export const GRANT_ACCESS_HINT = "add that Secret to tls-rotator's ClusterRole (rbac.yaml)";

function validateSourceSecret(
  { data = {} }: KubeSecret,
  { apiServerOIDC }: IngressTlsSpec,
  secretRef: string,
): SourceResult {
  const { enabled, caKey, writeKey } = apiServerOIDC;
  const requiredKeys = [
    'tls.crt',
    'tls.key',
    ...(enabled ? [caKey] : []),
    ...(enabled && writeKey.enabled ? [writeKey.key] : []),
  ];
  const missingKeys = requiredKeys.filter((key) => !data[key]);
  if (missingKeys.length > 0)
    return {
      ok: false,
      reason: 'SourceIncomplete',
      message: `${secretRef} has no ${missingKeys.join(', ')}`,
    };
  const decodeField = (key: string) => Buffer.from(data[key] ?? '', 'base64').toString('utf8');
  const bundle = enabled ? { ca: decodeField(caKey) } : { unusedCa: decodeField(caKey) };
  const extraKey = enabled && writeKey.enabled ? decodeField(writeKey.key) : undefined;
  const material = { crt: decodeField('tls.crt'), key: decodeField('tls.key'), ...bundle, extraKey };
  const verdict = checkSource(material, Date.now());
  if (verdict.ok) return { ok: true, source: buildSource(verdict.facts) };
  const message = describeProblems(verdict.faults);
  const validAtMs = Math.max(...verdict.faults.map((problem) => problem.untilMs ?? Number.POSITIVE_INFINITY));
  if (!Number.isFinite(validAtMs)) return { ok: false, reason: 'SourceInvalid', message };
  const futureVerdict = checkSource(material, validAtMs);
  if (!futureVerdict.ok)
    return {
      ok: false,
      reason: 'SourceInvalid',
      message: `${message}. By then: ${describeProblems(futureVerdict.faults)}`,
    };
  return {
    ok: false,
    reason: 'SourceNotYetValid',
    message,
    validAtMs,
    upcomingSource: buildSource(futureVerdict.facts),
  };
}

function describeProblems(problems: readonly SourceProblem[]): string {
  return problems.map(({ check, reason }) => `${check}: ${reason}`).join('; ');
}

function buildSource(facts: ValidatedSourceMaterial): TlsSource {
  const encode = (text: string) => Buffer.from(text).toString('base64');
  const data = { 'tls.crt': encode(facts.crt), 'tls.key': encode(facts.key) };
  return { facts, data, caKey: facts.extraKey };
}
