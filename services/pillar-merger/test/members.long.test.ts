import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildMergerAclRules } from '@colonnade/contracts';
import { startRedisWithSentinels } from '@colonnade/test-support/redis-sentinels';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createRedisMemberWatch } from '../src/bridge/members.ts';
import { createSentinel } from '../src/bridge/redis.ts';

test('Sentinels that may only name the primary count as working, and losing every replica is noticed', async (t) => {
  await using dir = await tempDir('members');
  await using redis = await startRedisWithSentinels(dir.path, [
    `user merger ${buildMergerAclRules('secret').join(' ')}`,
  ]);
  const hosts = redis.sentinels.map(({ host, port }) => ({ host, port }));
  const sentinels = { hosts, name: redis.name, password: redis.password };
  const url = redis.servers[0]?.url ?? '';
  const address = { url, user: 'merger', password: 'secret', caFile: undefined, sentinels };
  for (const endpoint of hosts) {
    const admin = createSentinel(address, endpoint);
    await admin.connect();
    await admin
      .call('ACL', 'SETUSER', 'default', '-sentinel|master', '-sentinel|replicas')
      .finally(() => admin.disconnect());
  }
  const watch = createRedisMemberWatch(address);
  const waitForMembers = (working: number, faulty: readonly string[]) =>
    waitFor(
      `${working} working members`,
      async () => {
        await watch.refresh(t);
        const down = watch.list().flatMap((member) => (member.fault === null ? [] : member.address));
        assert.deepEqual([watch.list().length - down.length, down], [working, faulty]);
        return true;
      },
      { limitMs: 60_000, everyMs: 500 },
    );
  await waitForMembers(6, []);
  await Promise.all(redis.servers.slice(1).map((server) => server.kill('SIGKILL')));
  await waitForMembers(4, ['replica 1']);
});
