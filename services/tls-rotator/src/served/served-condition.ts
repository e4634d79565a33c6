import type { ConditionVerdict, IngressTlsStatus } from '../status.ts';

/** Computes the `Served` condition. An unreachable host proves nothing, so it makes the condition `Unknown`. */
export function evaluateServed({ served, source }: IngressTlsStatus): ConditionVerdict {
  if (served === undefined || served.expected !== source?.fingerprint)
    return { status: 'Unknown', reason: 'NotChecked' };
  const [firstHost] = served.hosts;
  const hostLabel = [firstHost?.host, firstHost?.address].filter(Boolean).join(' at ');
  if (served.other > 0 && firstHost?.fingerprint === served.expected) {
    const message = `${hostLabel} serves the source's certificate, which does not name that host`;
    return { status: 'False', reason: 'HostNotNamed', message };
  }
  if (served.other > 0) {
    const message = `${hostLabel} serves the certificate ${firstHost?.fingerprint} instead of the source's`;
    return { status: 'False', reason: 'OtherCertificate', message };
  }
  if (served.unreachable > 0)
    return { status: 'Unknown', reason: 'HostsUnreachable', message: `${hostLabel}: ${firstHost?.error}` };
  if (served.error !== undefined) return { status: 'Unknown', reason: 'NotChecked', message: served.error };
  return firstHost === undefined
    ? { status: 'Unknown', reason: 'NoHosts' }
    : { status: 'True', reason: 'Served' };
}

/**
 * Reports `Degraded` once a host has served the wrong certificate for longer than an ingress controller needs to
 * reload.
 */
export function evaluateWrongCertificateTimeout(
  before: IngressTlsStatus,
  served: ConditionVerdict,
  graceSeconds: number,
): ConditionVerdict | undefined {
  const previous = before.conditions?.find(({ type }) => type === 'Served');
  const sinceMs = previous?.status === 'False' ? Date.parse(previous.lastTransitionTime) : Date.now();
  if (served.status !== 'False' || Date.now() - sinceMs < graceSeconds * 1000) return undefined;
  return { ...served, status: 'True' };
}
