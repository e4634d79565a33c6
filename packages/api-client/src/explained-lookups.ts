// How the CLI and the console describe the lookup secrets of an explanation.
import { formatQuantity } from '@colonnade/contracts/plural';

type Lookups = { omitted?: number | bigint | undefined; are_unused?: boolean | undefined } | undefined;

export function describeOmittedLookups(lookups: Lookups): string | undefined {
  if (!lookups?.omitted) return undefined;
  const secrets = formatQuantity(Number(lookups.omitted), 'lookup secret');
  return lookups.are_unused
    ? `Not shown: ${secrets} that the minion doesn't look up.`
    : `Not shown: ${secrets} that the minion may look up. It isn't known which of them it uses.`;
}
