import type { TlsReport } from '@colonnade/contracts';
import type { Finding } from './finding.ts';

/** The reasons of `Degraded` with which neither the rotation nor every client has stopped yet. */
const WARNINGS = new Set(['SourceNotYetValid', 'ChainIncomplete', 'CABundleExpired', 'OtherSecretType']);

/** An IngressTLS that is `Degraded`. The message of that condition names the command to run. */
export function judgeRotation({ name, conditions }: Pick<TlsReport, 'name' | 'conditions'>): Finding {
  const finding = { check: 'rotation', about: name } as const;
  const degraded = conditions.find(({ type, status }) => type === 'Degraded' && status === 'True');
  // The end of a certificate has its own check.
  if (degraded === undefined || degraded.reason === 'ExpiresSoon') return finding;
  const { reason, message: detail } = degraded;
  const title = `The rotation of ${name} needs you: ${reason}`;
  return { ...finding, problem: { urgency: WARNINGS.has(reason) ? 'soon' : 'now', title, detail } };
}
