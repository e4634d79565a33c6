import { hostsOf, type Installation } from '../installation.ts';
import { retry } from '../retry.ts';
import { findReplacedMember, readdressMembers } from './mongodb.ts';
import { removePeer } from './nats.ts';

/**
 * Adds a spare host to the clusters in place of the one removed from colonnade.yaml. The spare's servers must be
 * running. MongoDB comes last, because its member list tells the next run that an interrupted replacement is
 * unfinished. Redis needs no step, because the spare's Sentinel learns the primary from the others.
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
