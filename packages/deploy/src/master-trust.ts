// After the CA changes, a master that still has the old `ca.crt` rejects every newly issued certificate.
import { X509Certificate } from 'node:crypto';
import { splitCertificates } from '@colonnade/service-kit/vitals';
import { listIssuedByPreviousCas } from './ca-rotation.ts';
import { isCertificateDue } from './certificates.ts';
import { getBridgeCertificateSpec, listMasterIds } from './config/redis.ts';
import { type Installation, listInstances } from './installation.ts';

const listCaFingerprints = (pem: string): string[] =>
  splitCertificates(pem).map((certificate) => new X509Certificate(certificate).fingerprint256);

/** The masters for which `deploy master` has not written the current CA. */
export function listMastersWithOldCa({ secrets }: Installation): string[] {
  const [currentCa, ...previousCas] = listCaFingerprints(secrets.find('ca.crt') ?? '');
  if (currentCa === undefined) return [];
  return listMasterIds(secrets).filter((id) => {
    const copy = secrets.find(`masters/${id}/ca.crt`);
    // A recovered folder has no copy of the master's `ca.crt`, so assume that it is outdated if the CA has ever been
    // renewed.
    return copy === undefined ? previousCas.length > 0 : !listCaFingerprints(copy).includes(currentCa);
  });
}

/** Tells the operator how to update each master that has an old CA. */
export function warnAboutOldCa(site: Installation): void {
  for (const id of listMastersWithOldCa(site))
    site.print(
      `warning: the master ${id} has an earlier CA, and will get no pillars once the Redis certificate is renewed. Run "colonnade deploy master ${id}", and give the master the new ca.crt`,
    );
}

/**
 * The masters that would get no pillars after this `apply`, because it issues a certificate that they cannot verify.
 * @param renewed the files in `secrets` to regenerate
 */
export function listMastersRejectingNewCertificates(
  site: Installation,
  renewed: readonly string[],
): string[] {
  const reissued = renewed.includes('ca.crt') ? listIssuedByPreviousCas(site.secrets, 'ca.crt') : [];
  const willReissue = listInstances(site, ['redis', 'sentinel']).some((instance) => {
    const { name, hosts } = getBridgeCertificateSpec(instance);
    return (
      [...renewed, ...reissued].includes(`${name}.crt`) ||
      renewed.includes(`${name}.key`) ||
      isCertificateDue(site.secrets, name, hosts)
    );
  });
  if (!willReissue) return [];
  return renewed.includes('ca.key') ? listMasterIds(site.secrets) : listMastersWithOldCa(site);
}
