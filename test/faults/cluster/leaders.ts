import { AUDIT_STREAM } from '@colonnade/contracts';
import type { RunningServer } from '@colonnade/embedded/servers';
import type { NatsCluster } from '@colonnade/test-support/nats-cluster';
import type { RedisWithSentinels } from '@colonnade/test-support/redis-sentinels';
import { readStreamInfo } from '@colonnade/test-support/streams';
import { Redis } from 'ioredis';
import { connectNatsObserver } from '../nats-observer.ts';

/** Finds the leader of the AUDIT stream, which every write and merge needs, without contacting `excludedServer`. */
export async function findNatsLeader(
  nats: NatsCluster,
  excludedServer?: RunningServer,
): Promise<RunningServer | undefined> {
  const urls = nats.servers.filter((server) => server !== excludedServer).map(({ url }) => url);
  const observer = await connectNatsObserver(urls.join(','));
  const { cluster } = await readStreamInfo(observer, AUDIT_STREAM).finally(() => observer.close());
  return cluster?.leader ? nats.getServer(cluster.leader) : undefined;
}

/** Finds the Redis server that all Sentinels agree is the primary. */
export async function findRedisPrimary({
  servers,
  sentinels,
  name,
  password,
}: RedisWithSentinels): Promise<RunningServer | undefined> {
  const reportedPorts = await Promise.all(
    sentinels.map(async ({ host, port }) => {
      const client = new Redis({ host, port, password, enableReadyCheck: false });
      const address = await client
        .call('SENTINEL', 'get-master-addr-by-name', name)
        .finally(() => client.disconnect());
      return Number((address as string[])[1]);
    }),
  );
  return servers.find(({ port }) => reportedPorts.every((reportedPort) => reportedPort === port));
}
