/**
 * Orders the servers for a client to try. The local one comes first, so that losing another host does not affect the
 * connection. The others are shuffled to spread the load.
 */
export function orderServersLocalFirst(servers: readonly string[], ownHost: string): string[] {
  const computeRank = (server: string) =>
    parseServerUrl(server)?.hostname.toLowerCase() === ownHost.toLowerCase() ? -1 : Math.random();
  return servers
    .map((server) => ({ server, rank: computeRank(server) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ server }) => server);
}

/** Parses a server's address, in which the scheme is optional. */
export function parseServerUrl(server: string): URL | null {
  return URL.parse(server.includes('://') ? server : `nats://${server}`);
}
