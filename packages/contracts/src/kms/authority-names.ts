import { isIP } from 'node:net';
import { ColonnadeError } from '../errors.ts';
import { parseEnv } from '../pillars/pillarenv.ts';
import type { Authority } from './authorities.ts';
import type { OpenContext } from './kms.ts';

const HOST_NAME = /^(?=.{1,253}$)[\w-]{1,63}(?:\.[\w-]{1,63})*$/u;

/**
 * Returns the names to put in a certificate whose key is encrypted for this pillarenv. The pillarenv is part of the
 * AAD, so only the minion it names can get the key. Wildcards are rejected, because minions choose their own IDs.
 * @param asked defaults to the minion's ID
 * @throws ColonnadeError `unprocessable`
 */
export function allowedNames(
  { name: ca, hosts, names }: Pick<Authority, 'name' | 'hosts' | 'names'>,
  asked: readonly string[] | undefined,
  { pillarenv }: Pick<OpenContext, 'pillarenv'>,
): string[] {
  const env = parseEnv(pillarenv);
  const minion = env.kind === 'minion' ? env : undefined;
  const wanted = asked ?? (minion && [minion.minionId]);
  if (wanted === undefined) throw refuse('a certificate needs names, or per: minion');
  const isHost = minion && hosts.some((pattern) => matches(pattern, `${minion.master}/${minion.minionId}`));
  for (const name of wanted) {
    if (!HOST_NAME.test(name) && (isIP(name) === 0 || name.includes('%')))
      throw refuse('a certificate name must be a host name or an IP address, without a wildcard');
    if (isHost && name === minion.minionId) continue;
    // Minions choose their own IDs, so an ID used as the default name must be allowed by `hosts`, not by `names`.
    if (asked === undefined || !names.some((pattern) => matches(pattern.toLowerCase(), name.toLowerCase())))
      throw refuse(
        `the CA ${ca} does not allow the name ${name} here; "colonnade ca list" shows what it allows`,
      );
  }
  return [...new Set(wanted)];
}

/** `*` matches any string. */
function matches(pattern: string, text: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  const last = rest.pop();
  if (last === undefined) return pattern === text;
  let at = first.length;
  for (const piece of rest) {
    const found = text.indexOf(piece, at);
    if (found === -1) return false;
    at = found + piece.length;
  }
  return text.startsWith(first) && text.slice(at).endsWith(last);
}

function refuse(why: string): ColonnadeError {
  return new ColonnadeError('unprocessable', why);
}
