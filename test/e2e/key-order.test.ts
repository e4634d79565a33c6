import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BRIDGE_EVENT, bridgeReplyKey, writeBridgeRequest } from '@colonnade/contracts';
import { Redis } from 'ioredis';
import { stackForTests, writeEstate } from '../support/stack.ts';

const VALUE = '{"zeta":1,"22":2,"*":3,"alpha":{"b":1,"a":2}}';

test('a Salt master gets the keys of a mapping in the order of the request that wrote it', async () => {
  await using world = await stackForTests();
  const { api, redis: place, secrets } = world.stack;
  const credentials = await world.addMaster('m1');
  const { master, token } = credentials;
  await writeEstate(world.api).minion(master, 'web', []);
  const answer = await fetch(new URL('/pillars', api.url), {
    method: 'POST',
    headers: { authorization: `Bearer ${secrets.adminToken}`, 'content-type': 'application/json' },
    body: `{"tgt_type":"root","name":"mapping","value":${VALUE}}`,
  });
  const created = await answer.text();
  assert.equal(answer.status, 201, created);
  assert.ok(created.includes(`"value":${VALUE}`), created);

  const asked = { v: 1, event: BRIDGE_EVENT, master, minion_id: 'web', pillarenv: 'auto', token } as const;
  const bridge = world.bridge(credentials);
  const id = await bridge.sendRaw(writeBridgeRequest({ ...asked, ttl_ms: 10_000 }));
  const redis = new Redis({
    ...{ host: place.host, port: place.port, username: credentials.redisUser },
    password: credentials.redisPassword,
    enableReadyCheck: false,
  });
  try {
    const [, text = ''] = (await redis.blpop(bridgeReplyKey(master, id), 10)) ?? [];
    assert.ok(text.includes(`"mapping":${VALUE}`), text);
  } finally {
    redis.disconnect();
  }
});
