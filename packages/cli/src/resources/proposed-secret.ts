import type { TypedApiClient } from '@colonnade/api-client';
import { formatFileScope } from '@colonnade/contracts';
import { NotFoundWithHint, usageError } from '../errors.ts';
import { parseTargetOptions, type TargetOptions } from './target.ts';

/**
 * Finds the one pillar with proposed secrets that matches a pid, a name and a target, each of which is optional.
 * @throws ColonnadeError `not_found` | `misconfigured` if several match
 */
export async function findProposedSecret(
  api: TypedApiClient,
  id: string,
  pillar: string | undefined,
  options: TargetOptions,
) {
  const requestedScope = getScopeName(options);
  const { secrets = [] } = await api.call('GET /proposals/:id/effects', { params: { id } });
  const [match, otherMatch] = secrets.filter(
    ({ pid, name, scope }) => [undefined, pid, name].includes(pillar) && (requestedScope ?? scope) === scope,
  );
  if (match !== undefined && otherMatch === undefined) return match;
  if (secrets.length === 0) throw new NotFoundWithHint('this proposal has no new secrets');
  const choices = secrets.map(({ pid, name, scope }) => `\n    ${pid} (${name} in ${scope})`).join('');
  if (match === undefined)
    throw new NotFoundWithHint(`this proposal has secrets only in these pillars:${choices}`);
  throw usageError(`this proposal has secrets in several pillars; specify one:${choices}`);
}

function getScopeName(options: TargetOptions): string | undefined {
  const target = parseTargetOptions(options);
  if (target === undefined) return undefined;
  if (target.tgt_type === 'collection')
    return formatFileScope({ kind: 'collection', id: target.collection_id });
  if (target.tgt_type === 'minion')
    return formatFileScope({ kind: 'minion', master: target.master, id: target.minion_id });
  return formatFileScope({ kind: 'env', id: 'env' in target ? target.env : 'base' });
}
