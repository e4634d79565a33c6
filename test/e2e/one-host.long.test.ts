import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { keepRunning, loadSample } from '@colonnade/embedded';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';

describe('a single-host installation', () => {
  let stack: TestStack;
  before(async () => {
    stack = await startTestStack();
  });
  after(async () => stack[Symbol.asyncDispose]());

  test('loads its sample once, and again after a start that lost the one-time credentials', async () => {
    const folder = path.join(stack.stack.dir, 'secrets', 'masters');
    const load = () => loadSample(stack.api, stack.stack.redis, folder);
    const first = (await load()).get('salt-east');
    assert.deepEqual((await load()).get('salt-east'), first);
    for (const file of ['salt-east.json', 'loaded']) await rm(path.join(folder, file));
    const renewed = (await load()).get('salt-east');
    assert.ok(renewed !== undefined && renewed.token !== first?.token);
    const reply = await stack
      .bridge(renewed)
      .requestPillar({ minionId: 'shop-1.example', pillarenv: 'auto' });
    assert.ok(reply.ok);
  });

  test('advertises a working address in OpenID discovery', async () => {
    const { url } = stack.stack.api;
    const discovery = await (await fetch(`${url}/.well-known/openid-configuration`)).json();
    const { issuer, jwks_uri } = discovery as { issuer: string; jwks_uri: string };
    assert.equal(issuer, url);
    const { keys } = (await (await fetch(jwks_uri)).json()) as { keys: unknown[] };
    assert.ok(keys.length > 0);
  });

  test('does not touch an estate that its owner has changed', async () => {
    const folder = path.join(stack.stack.dir, 'secrets', 'masters');
    const list = () => stack.api.call('POST', '/pillars/list', {});
    const { items } = toPlain((await list()).value ?? null) as { items: { pid: string; name: string }[] };
    const motd = items.find(({ name }) => name === 'motd');
    await createEstateWriter(stack.api).remove(motd?.pid ?? '');
    await loadSample(stack.api, stack.stack.redis, folder);
    const after = toPlain((await list()).value ?? null) as { items: { pid: string }[] };
    assert.equal(after.items.length, items.length - 1);
  });

  test('restarts a component that exits on its own, but not one that was asked to stop', async () => {
    const messages: string[] = [];
    const stopped = new AbortController();
    const { kms } = stack.stack;
    const watching = keepRunning('crypto-kms', kms, (text) => messages.push(text), stopped.signal);
    process.kill(kms.pid, 'SIGKILL');
    await waitFor('it to run again', () => messages.some((text) => text.endsWith('is running again')), {
      limitMs: 30_000,
    });
    assert.match(messages[0] ?? '', /SIGKILL.*crypto-kms\.log/u);
    assert.equal((await fetch(`${kms.url}/healthz`)).status, 200);
    const before = messages.length;
    await kms.restart();
    assert.equal(messages.length, before);
    stopped.abort();
    await kms.kill('SIGKILL');
    await kms.restart();
    void watching;
  });
});
