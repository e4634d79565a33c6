import { AUDIT_STREAM } from '@colonnade/contracts';
import type { RunningServer } from '@colonnade/embedded/servers';
import { Redis } from 'ioredis';
import type { NatsCluster } from '../../support/nats-cluster.ts';
import type { RedisWithSentinels } from '../../support/redis-sentinels.ts';
import { readStreamInfo } from '../checks/streams.ts';
import { connectWitness } from '../witness.ts';

/** Finds the leader of the AUDIT stream, which every write and merge needs, without contacting the `away` server. */
export async function findNatsLeader(
  nats: NatsCluster,
  away?: RunningServer,
): Promise<RunningServer | undefined> {
  const urls = nats.servers.filter((server) => server !== away).map(({ url }) => url);
  const witness = await connectWitness(urls.join(','));
  const { cluster } = await readStreamInfo(witness, AUDIT_STREAM).finally(() => witness.close());
  return cluster?.leader ? nats.named(cluster.leader) : undefined;
}

/** Finds the Redis server that all Sentinels agree is the primary. */
export async function findRedisPrimary({
  servers,
  sentinels,
  name,
  password,
}: RedisWithSentinels): Promise<RunningServer | undefined> {
  const named = await Promise.all(
    sentinels.map(async ({ host, port }) => {
      const client = new Redis({ host, port, password, enableReadyCheck: false });
      const address = await client
        .call('SENTINEL', 'get-master-addr-by-name', name)
        .finally(() => client.disconnect());
      return Number((address as string[])[1]);
    }),
  );
  return servers.find(({ port }) => named.every((one) => one === port));
}
