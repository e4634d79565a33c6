import type { MongoClient, ServerDescription } from 'mongodb';
import type { DatabaseServerStatus } from '../port.ts';

/**
 * Follows the driver's own monitoring of the members, which needs no privilege. Call it before the client connects.
 * @returns a function that lists the members that the driver has tried so far
 */
export function watchClusterMembers(client: MongoClient): () => DatabaseServerStatus[] {
  let servers: ServerDescription[] = [];
  // A server that is down has no type, so its role comes from the others, or from when it last answered.
  const roles = new Map<string, DatabaseServerStatus['role']>();
  client.on('topologyDescriptionChanged', ({ newDescription }) => {
    servers = [...newDescription.servers.values()];
    for (const { address, type } of servers) {
      if (newDescription.type === 'Sharded') roles.set(address, 'router');
      else if (servers.some(({ arbiters }) => arbiters.includes(address))) roles.set(address, 'arbiter');
      else if (type !== 'Unknown') roles.delete(address);
    }
  });
  return () =>
    servers
      .filter(({ type, error }) => type !== 'Unknown' || error)
      .map(({ address, type }) => ({
        address,
        fault: PROBLEMS_BY_SERVER_TYPE[type] ?? null,
        ...(roles.has(address) && { role: roles.get(address) }),
      }));
}

const PROBLEMS_BY_SERVER_TYPE: Partial<Record<ServerDescription['type'], string>> = {
  Unknown: 'does not answer',
  RSOther: 'is starting or recovering',
  RSGhost: 'has not joined the replica set',
};
