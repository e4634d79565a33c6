import { toColonnadeError } from '@colonnade/contracts';
import { type KubeClient, type Secret, secretPath, undefinedIfNotFound } from './kube/client.ts';
import { checkSource, type Fault, type SourceFacts } from './rules/certificates.ts';
import type { TargetData } from './secrets/write-target.ts';
import type { Spec } from './spec.ts';

export type Source = {
  facts: SourceFacts;
  /** The validated fields in base64. Targets receive exactly these bytes. */
  data: TargetData;
  caKey: string | undefined;
};

export type SourceResult =
  | { ok: true; source: Source }
  | {
      ok: false;
      reason: string;
      message: string;
      /** When the source will become valid, in epoch milliseconds. */
      validAtMs?: number;
      /** The source as it will be at `validAtMs`. */
      coming?: Source;
      /** Whether a target's certificate expires before `validAtMs`. */
      leavesGap?: boolean;
    };

/**
 * Reads and validates the source Secret. Its contents are not kept beyond one pass.
 * @throws ColonnadeError such as `unavailable` if the API server cannot provide the source
 */
export async function readSource(client: KubeClient, spec: Spec): Promise<SourceResult> {
  const { namespace, name } = spec.sourceSecretRef;
  const where = `${namespace}/${name}`;
  const secret = await client.request<Secret>('GET', secretPath(namespace, name)).catch((thrown) => {
    return toColonnadeError(thrown).code === 'forbidden' ? 'forbidden' : undefinedIfNotFound(thrown);
  });
  if (secret === 'forbidden')
    return {
      ok: false,
      reason: 'SourceForbidden',
      message: `tls-rotator is not allowed to read ${where}: ${GRANT}`,
    };
  if (secret === undefined || secret.metadata.deletionTimestamp !== undefined)
    return { ok: false, reason: 'SourceMissing', message: `there is no Secret ${where}` };
  return judge(secret, spec, where);
}

/** The advice to give when the API server denies access to a Secret. */
export const GRANT = "add that Secret to tls-rotator's ClusterRole (rbac.yaml)";

function judge({ data = {} }: Secret, { apiServerOIDC }: Spec, where: string): SourceResult {
  const { enabled, caKey, writeKey } = apiServerOIDC;
  const wanted = [
    'tls.crt',
    'tls.key',
    ...(enabled ? [caKey] : []),
    ...(enabled && writeKey.enabled ? [writeKey.key] : []),
  ];
  const absent = wanted.filter((key) => !data[key]);
  if (absent.length > 0)
    return { ok: false, reason: 'SourceIncomplete', message: `${where} has no ${absent.join(', ')}` };
  const text = (key: string) => Buffer.from(data[key] ?? '', 'base64').toString('utf8');
  const bundle = enabled ? { ca: text(caKey) } : { unusedCa: text(caKey) };
  const extraKey = enabled && writeKey.enabled ? text(writeKey.key) : undefined;
  const material = { crt: text('tls.crt'), key: text('tls.key'), ...bundle, extraKey };
  const verdict = checkSource(material, Date.now());
  if (verdict.ok) return { ok: true, source: sourceOf(verdict.facts) };
  const message = describeFaults(verdict.faults);
  const validAtMs = Math.max(...verdict.faults.map((fault) => fault.untilMs ?? Number.POSITIVE_INFINITY));
  if (!Number.isFinite(validAtMs)) return { ok: false, reason: 'SourceInvalid', message };
  const later = checkSource(material, validAtMs);
  if (!later.ok)
    return {
      ok: false,
      reason: 'SourceInvalid',
      message: `${message}. By then: ${describeFaults(later.faults)}`,
    };
  return { ok: false, reason: 'SourceNotYetValid', message, validAtMs, coming: sourceOf(later.facts) };
}

function describeFaults(faults: readonly Fault[]): string {
  return faults.map(({ check, reason }) => `${check}: ${reason}`).join('; ');
}

function sourceOf(facts: SourceFacts): Source {
  const encode = (written: string) => Buffer.from(written).toString('base64');
  const targets = { 'tls.crt': encode(facts.crt), 'tls.key': encode(facts.key) };
  return { facts, data: targets, caKey: facts.extraKey };
}
