import { isIP } from 'node:net';
import { ColonnadeError } from '../errors.ts';
import { parseEnv } from '../pillars/pillarenv.ts';
import type { CertificateAuthority } from './authorities.ts';
import type { DecryptContext } from './kms.ts';

const HOST_NAME = /^(?=.{1,253}$)[\w-]{1,63}(?:\.[\w-]{1,63})*$/u;

/**
 * Returns the names to put in a certificate whose key is encrypted for this pillarenv. The pillarenv is part of the
 * AAD, so only the minion it names can get the key. Wildcards are rejected, because minions choose their own IDs.
 * @param requestedNames defaults to the minion's ID
 * @throws ColonnadeError `unprocessable`
 */
export function resolveCertificateNames(
  { name: ca, hosts, names }: Pick<CertificateAuthority, 'name' | 'hosts' | 'names'>,
  requestedNames: readonly string[] | undefined,
  { pillarenv }: Pick<DecryptContext, 'pillarenv'>,
): string[] {
  const env = parseEnv(pillarenv);
  const minion = env.kind === 'minion' ? env : undefined;
  const certificateNames = requestedNames ?? (minion && [minion.minionId]);
  if (certificateNames === undefined) throw buildRefusal('a certificate needs names, or per: minion');
  const isHost =
    minion && hosts.some((pattern) => matchesWildcard(pattern, `${minion.master}/${minion.minionId}`));
  for (const name of certificateNames) {
    if (!HOST_NAME.test(name) && (isIP(name) === 0 || name.includes('%')))
      throw buildRefusal('a certificate name must be a host name or an IP address, without a wildcard');
    if (isHost && name === minion.minionId) continue;
    // Minions choose their own IDs, so an ID used as the default name must be allowed by `hosts`, not by `names`.
    if (
      requestedNames === undefined ||
      !names.some((pattern) => matchesWildcard(pattern.toLowerCase(), name.toLowerCase()))
    )
      throw buildRefusal(
        `the CA ${ca} does not allow the name ${name} here; "colonnade ca list" shows what it allows`,
      );
  }
  return [...new Set(certificateNames)];
}

/** `*` matches any string. */
function matchesWildcard(pattern: string, text: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  const last = rest.pop();
  if (last === undefined) return pattern === text;
  let offset = first.length;
  for (const piece of rest) {
    const index = text.indexOf(piece, offset);
    if (index === -1) return false;
    offset = index + piece.length;
  }
  return text.startsWith(first) && text.slice(offset).endsWith(last);
}

function buildRefusal(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', reason);
}
