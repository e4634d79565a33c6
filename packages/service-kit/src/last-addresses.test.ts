import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import { type Lookup, useLastAddresses, withLastAddresses } from './last-addresses.ts';

test('uses the last known address when a lookup is slow, and the current one otherwise', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const asked: Parameters<Lookup>[2][] = [];
  const got: unknown[] = [];
  const lookup = withLastAddresses((_name, _options, callback) => void asked.push(callback));
  const ask = (name = 'b.test') => lookup(name, {}, (error, address) => got.push(error?.message ?? address));

  ask();
  t.mock.timers.tick(5000);
  assert.deepEqual(got, [], 'a first lookup has nothing to fall back on');
  asked.pop()?.(null, '192.0.2.1');
  assert.deepEqual(got.splice(0), ['192.0.2.1']);

  ask();
  ask();
  assert.equal(asked.length, 1);
  t.mock.timers.tick(1000);
  asked.pop()?.(null, '192.0.2.2');
  assert.deepEqual(got.splice(0), ['192.0.2.1', '192.0.2.1']);

  ask();
  asked.pop()?.(new Error('EAI_AGAIN'));
  ask();
  ask('c.test');
  t.mock.timers.tick(1000);
  assert.deepEqual(got, ['EAI_AGAIN', '192.0.2.2']);
});

test('forgets the address of a deleted name, even if the name server answers late', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const asked: Parameters<Lookup>[2][] = [];
  const got: unknown[] = [];
  const lookup = withLastAddresses((_name, _options, callback) => void asked.push(callback));
  const gone = Object.assign(new Error('gone'), { code: 'ENOTFOUND' });
  for (const error of [null, gone, gone]) {
    lookup('b.test', {}, (failure, address) => got.push(failure?.code ?? address));
    t.mock.timers.tick(1000);
    asked.pop()?.(error, '192.0.2.1');
  }
  assert.deepEqual(got, ['192.0.2.1', '192.0.2.1', 'ENOTFOUND']);
});

test('a socket reconnects while the name server hangs', async (t) => {
  await using server = net.createServer((socket) => socket.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as net.AddressInfo;
  const nameServer = t.mock.method(dns, 'lookup', () => {});
  const answer: Lookup = (_name, _options, callback) =>
    void setImmediate(callback, null, [{ address: '127.0.0.1', family: 4 }]);
  nameServer.mock.mockImplementationOnce(answer as () => void);
  useLastAddresses();
  for (let round = 0; round < 2; round++) await once(net.connect(port, 'b.test').resume(), 'end');
  assert.equal(nameServer.mock.callCount(), 2);
});
