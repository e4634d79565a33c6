import type { TlsReport } from '@colonnade/contracts';
import type { Finding } from './finding.ts';

/** The `Degraded` reasons under which the rotation continues and at least some clients still work. */
const WARNINGS = new Set(['SourceNotYetValid', 'ChainIncomplete', 'CABundleExpired', 'OtherSecretType']);

/** Reports a `Degraded` IngressTLS. The condition's message names the command to run. */
export function judgeRotation({ name, conditions }: Pick<TlsReport, 'name' | 'conditions'>): Finding {
  const finding = { check: 'rotation', about: name } as const;
  const degraded = conditions.find(({ type, status }) => type === 'Degraded' && status === 'True');
  // Certificate expiration has its own check.
  if (degraded === undefined || degraded.reason === 'ExpiresSoon') return finding;
  const { reason, message: detail } = degraded;
  const title = `The rotation of ${name} needs attention: ${reason}`;
  return { ...finding, problem: { urgency: WARNINGS.has(reason) ? 'soon' : 'now', title, detail } };
}
