import { hostsOf, type Installation } from '../installation.ts';
import { retry } from '../retry.ts';
import { findReplacedMember, readdressMembers } from './mongodb.ts';
import { removePeer } from './nats.ts';

/**
 * Makes a spare host a member of the clusters in place of the one that the description has dropped. Its servers must run.
 * MongoDB comes last, because its members tell the next run that an interrupted replacement is unfinished.
 * Redis needs nothing: the spare's Sentinel learns the primary from the others.
 */
export async function admitSpare(site: Installation): Promise<void> {
  const replaced = await retry(site, 'MongoDB', () => findReplacedMember(site));
  if (replaced === undefined) return;
  const { lost, spare } = replaced;
  for (const part of ['nats', 'exchange'] as const) {
    if (hostsOf(site, part).length > 0)
      await retry(site, `${part} on ${spare}`, () => removePeer(site, part, lost, spare));
  }
  await retry(site, 'MongoDB', () => readdressMembers(site));
  site.say(`${spare}: takes the place of ${lost}, and is copying the data`);
}
