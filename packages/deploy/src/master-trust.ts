// After a change of the CA, a master that still has the old `ca.crt` refuses every certificate that is issued anew.
import { X509Certificate } from 'node:crypto';
import { isDue } from './certificates.ts';
import { bridgeCertificateOf, mastersIn } from './config/redis.ts';
import { type Installation, instancesOf } from './installation.ts';

const authoritiesIn = (pem: string): string[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu) ?? []).map(
    (one) => new X509Certificate(one).fingerprint256,
  );

/** The masters for which `deploy master` has not written the present CA. */
export function mastersWithOldCa({ secrets }: Installation): string[] {
  const [present, ...earlier] = authoritiesIn(secrets.find('ca.crt') ?? '');
  if (present === undefined) return [];
  return mastersIn(secrets).filter((id) => {
    const copy = secrets.find(`masters/${id}/ca.crt`);
    // A recovered folder has no copy. The master's own can be old only if there is an earlier CA.
    return copy === undefined ? earlier.length > 0 : !authoritiesIn(copy).includes(present);
  });
}

/** Tells the operator what each of those masters needs. */
export function warnOfOldCa(site: Installation): void {
  for (const id of mastersWithOldCa(site))
    site.say(
      `warning: the master ${id} has an earlier CA, and gets no pillars once Redis' certificate is renewed. Run "colonnade deploy master ${id}", and give the master the new ca.crt`,
    );
}

/**
 * The masters that get no pillars after this `apply`, because it issues a certificate that they cannot check.
 * @param renewed files of `secrets` to make anew
 */
export function mastersCutOff(site: Installation, renewed: readonly string[]): string[] {
  const isIssued = instancesOf(site, ['redis', 'sentinel']).some((instance) => {
    const { name, hosts } = bridgeCertificateOf(instance);
    return (
      renewed.includes(`${name}.crt`) || renewed.includes(`${name}.key`) || isDue(site.secrets, name, hosts)
    );
  });
  if (!isIssued) return [];
  return renewed.includes('ca.key') ? mastersIn(site.secrets) : mastersWithOldCa(site);
}
