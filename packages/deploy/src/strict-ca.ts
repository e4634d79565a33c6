// Salt 3008 runs on Python 3.14, which rejects some certificates that Node.js, Redis and earlier Pythons accept.
import { X509Certificate } from 'node:crypto';
import { runProgramSync } from '@colonnade/service-kit/subprocess';
import { splitCertificates } from '@colonnade/service-kit/vitals';
import { issueSampleCertificate } from './certificates.ts';
import { getBridgeCertificateSpec } from './config/redis.ts';
import { type Installation, listHostsRunningPart, listInstances } from './installation.ts';
import type { SecretsFolder } from './secrets.ts';

/** The checks of Python's `ssl.create_default_context`. Expiry is left out, because it has a check of its own. */
const PYTHON_VERIFY_FLAGS =
  '-x509_strict -partial_chain -auth_level 2 -purpose sslserver -no_check_time'.split(' ');
const GENERATED_CA_SUBJECT = /^CN=Colonnade ca(?: \d+)?$/u;

/** Warns if Salt 3008 would reject the operator's CA, or a supplied certificate of a server that masters connect to. */
export function warnIfSaltRejectsCa(site: Installation): void {
  const { secrets } = site;
  const authorities = splitCertificates(secrets.find('ca.crt') ?? '');
  if (authorities.every((pem) => GENERATED_CA_SUBJECT.test(new X509Certificate(pem).subject))) return;
  const servers = [
    ...listInstances(site, ['redis', 'sentinel']).map((instance) => getBridgeCertificateSpec(instance).name),
    ...listHostsRunningPart(site, 'proxy').map((host) => `proxy-${host}`),
  ];
  const problems = new Set([
    // OpenSSL checks a CA strictly only as part of a chain, and the first run has not issued anything yet.
    ...findChainProblems(secrets, 'ca.crt', issueSampleCertificate(secrets)),
    ...servers.flatMap((name) => findChainProblems(secrets, `${name}.crt`, secrets.find(`${name}.crt`))),
  ]);
  if (problems.size > 0)
    site.print(
      `warning: masters with Salt 3008 will get no pillars, because its Python rejects these files in ${secrets.path('')}: ${[...problems].join('; ')}. Reissue them as described in docs/operate/install.md#certificates`,
    );
}

/** @param file the file to blame for problems with the server's certificate or its intermediates */
function findChainProblems(secrets: SecretsFolder, file: string, pem: string | undefined): string[] {
  if (pem === undefined) return [];
  const trustArgs = ['-trusted', secrets.path('ca.crt'), '-untrusted', secrets.path(file)];
  const { stderr, error } = runProgramSync('openssl', ['verify', ...PYTHON_VERIFY_FLAGS, ...trustArgs], {
    input: pem,
  });
  // Operators who supply every certificate don't need openssl.
  if (error !== undefined) return [];
  const chainLength = splitCertificates(pem).length || 1;
  return Array.from(
    stderr.matchAll(/^error \d+ at (\d+) depth lookup: ?(.+)$/gmu),
    ([, depth, cause]) => `${Number(depth) < chainLength ? file : 'ca.crt'}: ${cause}`,
  );
}
