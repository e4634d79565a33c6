import type { MongoClient, ServerDescription } from 'mongodb';
import type { StoreMember } from '../port.ts';

/**
 * Follows the driver's own monitoring of the members, which needs no privilege. Call it before the client connects.
 * @returns a function that lists the members that the driver has tried so far
 */
export function watchMembers(client: MongoClient): () => StoreMember[] {
  let servers: ServerDescription[] = [];
  client.on('topologyDescriptionChanged', ({ newDescription }) => {
    servers = [...newDescription.servers.values()];
  });
  return () =>
    servers
      .filter(({ type, error }) => type !== 'Unknown' || error)
      .map(({ address, type }) => ({ address, fault: FAULTS[type] ?? null }));
}

const FAULTS: Partial<Record<ServerDescription['type'], string>> = {
  Unknown: 'does not answer',
  RSOther: 'is starting or recovering',
  RSGhost: 'has not joined the replica set',
};
