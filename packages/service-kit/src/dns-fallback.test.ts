import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import { type DnsLookup, installDnsFallback, withDnsFallback } from './dns-fallback.ts';

test('uses the last known address when a lookup is slow, and the current one otherwise', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const pendingCallbacks: Parameters<DnsLookup>[2][] = [];
  const results: unknown[] = [];
  const lookup = withDnsFallback((_name, _options, callback) => void pendingCallbacks.push(callback));
  const resolveName = (name = 'b.test') =>
    lookup(name, {}, (error, address) => results.push(error?.message ?? address));

  resolveName();
  t.mock.timers.tick(5000);
  assert.deepEqual(results, [], 'a first lookup has nothing to fall back on');
  pendingCallbacks.pop()?.(null, '192.0.2.1');
  assert.deepEqual(results.splice(0), ['192.0.2.1']);

  resolveName();
  resolveName();
  assert.equal(pendingCallbacks.length, 1);
  t.mock.timers.tick(1000);
  pendingCallbacks.pop()?.(null, '192.0.2.2');
  assert.deepEqual(results.splice(0), ['192.0.2.1', '192.0.2.1']);

  resolveName();
  pendingCallbacks.pop()?.(new Error('EAI_AGAIN'));
  resolveName();
  resolveName('c.test');
  t.mock.timers.tick(1000);
  assert.deepEqual(results, ['EAI_AGAIN', '192.0.2.2']);
});

test('forgets the address of a deleted name, even if the name server answers late', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const pendingCallbacks: Parameters<DnsLookup>[2][] = [];
  const results: unknown[] = [];
  const lookup = withDnsFallback((_name, _options, callback) => void pendingCallbacks.push(callback));
  const notFoundError = Object.assign(new Error('gone'), { code: 'ENOTFOUND' });
  for (const error of [null, notFoundError, notFoundError]) {
    lookup('b.test', {}, (error, address) => results.push(error?.code ?? address));
    t.mock.timers.tick(1000);
    pendingCallbacks.pop()?.(error, '192.0.2.1');
  }
  assert.deepEqual(results, ['192.0.2.1', '192.0.2.1', 'ENOTFOUND']);
});

test('a socket reconnects while the name server hangs', async (t) => {
  await using server = net.createServer((socket) => socket.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as net.AddressInfo;
  const nameServer = t.mock.method(dns, 'lookup', () => {});
  const fakeLookup: DnsLookup = (_name, _options, callback) =>
    void setImmediate(callback, null, [{ address: '127.0.0.1', family: 4 }]);
  nameServer.mock.mockImplementationOnce(fakeLookup as () => void);
  installDnsFallback();
  for (let round = 0; round < 2; round++) await once(net.connect(port, 'b.test').resume(), 'end');
  assert.equal(nameServer.mock.callCount(), 2);
});
