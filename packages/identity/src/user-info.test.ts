import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { fetchUserInfo } from './user-info.ts';

test('sends the access token only to the endpoint, and never quotes it in an error', async () => {
  const requests: string[] = [];
  await using server = createServer(({ url, headers }, response) => {
    requests.push(`${url} ${headers.authorization}`);
    response.writeHead(302, { location: '/elsewhere' }).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/userinfo`;
  for (const token of ['s3cret', 's3cret\nsecond line'])
    await assert.rejects(
      fetchUserInfo(url, token, 'ann', 'groups'),
      ({ message }: Error) => !/s3cret/u.test(message),
    );
  assert.deepEqual(requests, ['/userinfo Bearer s3cret']);
});

test("a refusal names the missing claim and quotes the issuer's explanation, without the token", async () => {
  await using server = createServer((_, response) => {
    const challenge = 'Bearer error="insufficient_scope", error_description="s3cret lacks profile"';
    response.writeHead(403, { 'www-authenticate': challenge }).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/userinfo`;
  await assert.rejects(fetchUserInfo(url, 's3cret', 'ann', 'groups'), {
    code: 'unauthorized',
    message: /lacks the claim "groups".*The issuer says: \[token\] lacks profile$/u,
  });
});
