import { readFile } from 'node:fs/promises';
import type { NatsServer } from '@colonnade/embedded/servers';
import { findFreePort } from './free-port.ts';
import { startTestNats } from './servers.ts';
import { waitFor } from './wait-for.ts';

export type NatsCluster = AsyncDisposable & {
  /** The addresses of all servers, separated by commas. */
  readonly urls: string;
  readonly servers: readonly NatsServer[];
  /** Looks up a server by name, such as the leader that a stream or consumer reports. */
  getServer(name: string): NatsServer;
};

const SERVERS = 3;
const NAME = 'nats';

/**
 * Starts a JetStream cluster of three nats-servers on 127.0.0.1, which can be killed, stopped and restarted
 * individually.
 * @param configText each server's configuration, as for a single server
 * @param advertise whether clients discover servers that they were not given
 */
export async function startNatsCluster(configText: string, advertise = true): Promise<NatsCluster> {
  const routePorts: number[] = [];
  while (routePorts.length < SERVERS) {
    const port = await findFreePort();
    if (!routePorts.includes(port)) routePorts.push(port);
  }
  const routes = routePorts.map((port) => `nats://127.0.0.1:${port}`).join(', ');
  await using startup = new AsyncDisposableStack();
  const servers: NatsServer[] = [];
  for (const [index, port] of routePorts.entries()) {
    const configLines = [
      configText.replace(/^server_name:.*$/mu, ''),
      `server_name: "${NAME}-${index}"`,
      `cluster { name: "${NAME}", listen: "127.0.0.1:${port}", routes: [${routes}], no_advertise: ${!advertise} }\n`,
    ];
    servers.push(startup.use(await startTestNats({ configText: configLines.join('\n') })));
  }
  const knowsLeader = async ({ logFile }: NatsServer) =>
    /new (?:JetStream cluster )?metadata leader/u.test(await readFile(logFile, 'utf8'));
  await waitFor(
    'the cluster to elect a leader',
    async () => (await Promise.all(servers.map(knowsLeader))).every(Boolean),
    { limitMs: 60_000 },
  );
  const resources = startup.move();
  return {
    urls: servers.map(({ url }) => url).join(','),
    servers,
    getServer: (name) => servers[Number(name.slice(NAME.length + 1))] as NatsServer,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
