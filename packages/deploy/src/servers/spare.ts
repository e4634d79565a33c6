import type { InstalledInstance } from '../hosts/installed.ts';
import { type Installation, listHostsRunningPart } from '../installation.ts';
import { retryWithProgress } from '../retry.ts';
import { findReplacedMember, updateMemberAddresses } from './mongodb.ts';
import { removePeer } from './nats.ts';

/**
 * Adds a spare host to the clusters in place of the one removed from colonnade.yaml. The spare's servers must be
 * running. MongoDB comes last, because its member list tells the next run that an interrupted replacement is
 * unfinished. Redis needs no step, because the spare's Sentinel learns the primary from the others.
 */
export async function replaceLostHostWithSpare(
  site: Installation,
  installed: readonly InstalledInstance[],
): Promise<void> {
  const hasOwnMongodb = site.config.mongodb === undefined;
  const replaced = hasOwnMongodb
    ? await retryWithProgress(site, 'MongoDB', () => findReplacedMember(site))
    : findReplacedNatsHost(site, installed);
  if (replaced === undefined) return;
  const { lost, spare } = replaced;
  for (const part of ['nats', 'exchange'] as const) {
    if (listHostsRunningPart(site, part).length > 0)
      await retryWithProgress(site, `${part} on ${spare}`, () => removePeer(site, part, lost, spare));
  }
  if (hasOwnMongodb) await retryWithProgress(site, 'MongoDB', () => updateMemberAddresses(site));
  site.print(`${spare}: takes the place of ${lost}, and is copying the data`);
}

/**
 * Finds the replaced host in the routes of the remaining NATS servers, whose files change only after the spare has
 * joined.
 */
export function findReplacedNatsHost(
  site: Installation,
  installed: readonly InstalledInstance[],
): { lost: string; spare: string } | undefined {
  const hosts = listHostsRunningPart(site, 'nats');
  for (const { host, files } of installed.filter(({ part }) => part === 'nats')) {
    const members = [host, ...(files['nats.conf']?.match(/(?<=nats-route:[^@"]+@)[^:]+/gu) ?? [])];
    const lost = members.find((member) => !hosts.includes(member));
    const spare = hosts.find((candidate) => !members.includes(candidate));
    if (lost !== undefined && spare !== undefined) return { lost, spare };
  }
  return undefined;
}
