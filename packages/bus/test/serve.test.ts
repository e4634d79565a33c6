import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { type Bus, createBusRoute } from '@colonnade/bus';
import {
  auditSubject,
  ColonnadeError,
  hooksRequestGeneration,
  kmsIssueMasterToken,
  kmsJwks,
  kmsMac,
  LIMITS,
  mergerExplain,
  missingRecordErrorOptions,
  startCall,
} from '@colonnade/contracts';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstreamManager } from '@nats-io/jetstream';
import { headers, type Msg, type NatsConnection } from '@nats-io/transport-node';

const HEX = 'ab'.repeat(32);
const LONG_TIMEOUT_MS = 30_000;

describe('a service on the bus', () => {
  let bus: RealBus;
  let kms: Bus;
  let api: Bus;
  let attacker: NatsConnection;
  let handled = 0;
  let frozenMs = 0;
  const replyGate = Promise.withResolvers<void>();

  before(async () => {
    bus = await startRealBus();
    kms = await bus.connectAs('crypto-kms');
    api = await bus.connectAs('pillar-api');
    attacker = await bus.connectRaw('pillar-api');
    await kms.serve({ name: 'crypto-kms', version: '0.1.0', description: 'test', maxInFlight: 20 }, [
      createBusRoute(kmsMac, async ({ sha256_hex }) => {
        handled += 1;
        if (sha256_hex.startsWith('ee'))
          throw new ColonnadeError('forbidden', 'not for you', missingRecordErrorOptions('é\n'));
        if (sha256_hex.startsWith('ff')) throw new Error('plaintext-of-a-secret');
        if (sha256_hex.startsWith('bb')) frozenMs += 300;
        if (sha256_hex.startsWith('dd')) await replyGate.promise;
        return { mac_hex: sha256_hex };
      }),
      createBusRoute(kmsJwks, async () => ({ issuer: 'x', keys: [], master_kids: [] })),
      createBusRoute(kmsIssueMasterToken, async () => ({
        token: 'a-token-of-a-master',
        jti: 'j',
        expires_at_ms: 0,
      })),
    ]);
  });
  after(async () => bus[Symbol.asyncDispose]());

  test('answers a request', async () => {
    assert.deepEqual(await api.request(kmsMac, { sha256_hex: HEX }, startCall(LONG_TIMEOUT_MS)), {
      mac_hex: HEX,
    });
  });

  test('a request waits for a hook-runner that takes over, and arrives once', async () => {
    const runner = await bus.connectAs('hook-runner');
    const waiting = api.request(hooksRequestGeneration, { all: true }, startCall(30_000));
    // NATS responds in order, so by now it has rejected the first request too.
    await assert.rejects(api.request(hooksRequestGeneration, { all: false }, startCall(1000)), {
      code: 'unavailable',
    });
    const received: unknown[] = [];
    await using _served = await runner.serve({ name: 'hook-runner', version: '0.1.0', description: 'test' }, [
      createBusRoute(hooksRequestGeneration, async (request) => {
        received.push(request.all);
        return {};
      }),
    ]);
    await waiting;
    assert.deepEqual(received, [true]);
  });

  test('requests stop waiting for a hook-runner that does not come back', async () => {
    const requestGeneration = () => api.request(hooksRequestGeneration, { all: true }, startCall(60_000));
    await assert.rejects(requestGeneration(), /no service answers/u);
    const requestJwks = () => api.request(kmsJwks, {}, startCall(30_000));
    await assert.rejects(
      Promise.race([requestGeneration(), requestJwks().then(requestJwks)]),
      /no service answers/u,
    );
  });

  test('an error keeps its code and reason, and an unexpected error does not reveal its cause', async () => {
    await assert.rejects(
      api.request(kmsMac, { sha256_hex: `ee${HEX.slice(2)}` }, startCall(LONG_TIMEOUT_MS)),
      {
        code: 'forbidden',
        message: 'not for you',
        reason: 'missing',
        details: { kind: 'é\n' },
      },
    );
    await assert.rejects(
      api.request(kmsMac, { sha256_hex: `ff${HEX.slice(2)}` }, startCall(LONG_TIMEOUT_MS)),
      (error) => {
        assert.ok(error instanceof ColonnadeError);
        assert.equal(error.code, 'internal');
        assert.ok(!error.message.includes('plaintext'));
        return true;
      },
    );
  });

  for (const [name, payload, code] of [
    ['not JSON', 'nonsense', 'bad_request'],
    ['a duplicate key', `{"sha256_hex":"${HEX}","sha256_hex":"${HEX}"}`, 'bad_request'],
    ['an unknown field', `{"sha256_hex":"${HEX}","more":1}`, 'bad_request'],
    ['a missing field', '{}', 'bad_request'],
    ['a wrong kind', '{"sha256_hex":1}', 'bad_request'],
    ['invalid UTF-8', new Uint8Array([0x7b, 0xff, 0x7d]), 'bad_request'],
    ['nothing', '', 'bad_request'],
  ] as const) {
    test(`${name} is refused through the micro error headers, before the handler`, async () => {
      const before = handled;
      const reply = await attacker.request(kmsMac.subject, payload, { timeout: LONG_TIMEOUT_MS });
      assert.equal(reply.headers?.get('Nats-Service-Error'), code);
      assert.equal(reply.headers?.get('Nats-Service-Error-Code'), '400');
      assert.equal(handled, before);
    });
  }

  test('an error message truncated in the middle of a character does not crash the service', async () => {
    const fields = Array.from({ length: 40 }, (_, i) => `"${'x'.repeat(i % 3)}${'😀'.repeat(32)}${i}":1`);
    for (let shift = 0; shift < 2; shift += 1) {
      const payload = `{${fields.map((field) => field.replace('"', `"${'y'.repeat(shift)}`)).join(',')}}`;
      const reply = await attacker.request(kmsMac.subject, payload, { timeout: LONG_TIMEOUT_MS });
      assert.equal(reply.headers?.get('Nats-Service-Error'), 'bad_request');
    }
    assert.deepEqual(await api.request(kmsMac, { sha256_hex: HEX }, startCall(LONG_TIMEOUT_MS)), {
      mac_hex: HEX,
    });
  });

  test("a stolen credential can overhear its user's responses, but cannot read those that contain a secret", async () => {
    const messages: Msg[] = [];
    attacker.subscribe('_INBOX.pillar-api.>', { callback: (_, message) => void messages.push(message) });
    await attacker.flush();
    const reply = await api.request(
      kmsIssueMasterToken,
      { grant: 'x', master: 'm1', lifetime_s: 60 },
      startCall(LONG_TIMEOUT_MS),
    );
    assert.equal(reply.token, 'a-token-of-a-master');
    await waitFor('the thief to hear it', () => messages.length > 0);
    assert.ok(messages.every((message) => !Buffer.from(message.data).includes('a-token')));
  });

  test('a response with a secret is sent only to a caller that can decrypt it', async () => {
    const payload = '{"grant":"x","lifetime_s":60,"master":"m1"}';
    const reply = await attacker.request(kmsIssueMasterToken.subject, payload, { timeout: LONG_TIMEOUT_MS });
    assert.equal(reply.headers?.get('Nats-Service-Error'), 'bad_request');
  });

  test('a request with no time left is not sent, and one with no responder fails immediately', async () => {
    await assert.rejects(api.request(kmsMac, { sha256_hex: HEX }, startCall(0)), { code: 'unavailable' });
    const merger = await bus.connectAs('pillar-merger');
    await assert.rejects(
      api.request(mergerExplain, { master: 'm1', minion_id: 'a', pillarenv: 'base' }, startCall(5000)),
      { code: 'unavailable', message: /no service answers/u },
    );
    assert.ok(merger.isConnected());
  });

  test('an expired request is neither handled nor answered', async (t) => {
    frozenMs = performance.now();
    t.mock.method(performance, 'now', () => frozenMs);
    const requestMac = (sha256_hex: string, budgetMs: number) => {
      const requestHeaders = headers();
      requestHeaders.set('Colonnade-Budget-Ms', String(budgetMs));
      return attacker.request(kmsMac.subject, JSON.stringify({ sha256_hex }), {
        timeout: 5000,
        headers: requestHeaders,
      });
    };
    const before = handled;
    // The requests arrive together, and the first blocks the event loop past the deadlines of the others.
    const [long, second, third] = await Promise.all([
      requestMac(`bb${HEX.slice(2)}`, 100),
      requestMac(HEX, 100),
      requestMac(HEX, 5000),
    ]);
    assert.equal(long?.headers?.get('Nats-Service-Error'), 'unavailable');
    assert.equal(second?.headers?.get('Nats-Service-Error'), 'unavailable');
    assert.deepEqual(third?.json(), { mac_hex: HEX });
    assert.equal(handled, before + 2);
  });

  test('a malformed response is blamed on the service, not the caller', async () => {
    const merger = await bus.connectRaw('pillar-merger');
    let payload = '';
    const subscription = merger.subscribe(mergerExplain.subject, {
      queue: 'pillar-merger',
      callback: (error, message) => void (error ?? message.respond(payload)),
    });
    await merger.flush();
    for (payload of ['nonsense', '{"more":1}', '']) {
      const request = { master: 'm1', minion_id: 'a', pillarenv: 'base' } as const;
      await assert.rejects(api.request(mergerExplain, request, startCall(LONG_TIMEOUT_MS)), {
        code: 'internal',
      });
    }
    subscription.unsubscribe();
    await merger.flush();
  });

  test("a reply subject that is not a caller's inbox is dropped, including one that would purge a stream", async () => {
    const provisioner = await bus.connectRaw('provisioner');
    const manager = await jetstreamManager(provisioner, { checkAPI: false });
    await api.publishDurable(
      { subject: auditSubject('pillar-api'), msgId: 'kept', payload: Buffer.from('{}') },
      startCall(LONG_TIMEOUT_MS),
    );
    const before = (await manager.streams.info('AUDIT')).state;
    const operator = await bus.connectRaw('operator');
    for (const reply of [
      '$JS.API.STREAM.PURGE.AUDIT',
      auditSubject('crypto-kms'),
      '_INBOX.pillar-merger.x',
      'x',
      undefined,
    ]) {
      const options = reply === undefined ? {} : { reply };
      attacker.publish(kmsMac.subject, `{"sha256_hex":"${HEX}"}`, options);
      for (const verb of ['PING', 'INFO', 'STATS']) operator.publish(`$SRV.${verb}`, '', options);
    }
    await attacker.flush();
    await operator.flush();
    // Once this response arrives, every request above has been handled.
    await api.request(kmsMac, { sha256_hex: HEX }, startCall(LONG_TIMEOUT_MS));
    const state = (await manager.streams.info('AUDIT')).state;
    assert.deepEqual([state.messages, state.last_seq], [before.messages, before.last_seq]);
  });

  test('the operator sees the service through PING, INFO and STATS', async () => {
    const operator = await bus.connectRaw('operator');
    for (const verb of ['PING', 'INFO', 'STATS']) {
      const reply: Msg = await operator.request(`$SRV.${verb}.crypto-kms`, '', { timeout: LONG_TIMEOUT_MS });
      assert.equal(reply.json<{ name: string }>().name, 'crypto-kms');
    }
  });

  test('too many concurrent requests get an overloaded error', async () => {
    const codes: string[] = [];
    const requests = Array.from({ length: 60 }, () =>
      api.request(kmsMac, { sha256_hex: `dd${HEX.slice(2)}` }, startCall(LONG_TIMEOUT_MS)).then(
        () => codes.push('ok'),
        ({ code }: ColonnadeError) => codes.push(code),
      ),
    );
    await waitFor('the refusals', () => codes.length >= 40).finally(replyGate.resolve);
    await Promise.all(requests);
    assert.equal(codes.filter((code) => code === 'ok').length, 20);
    assert.equal(codes.filter((code) => code === 'overloaded').length, 40);
  });

  test('a message over the limit is refused before it is sent', async () => {
    await assert.rejects(
      api.publishDurable(
        {
          subject: auditSubject('pillar-api'),
          msgId: 'big',
          payload: new Uint8Array(LIMITS.natsPayloadBytes + 1),
        },
        startCall(LONG_TIMEOUT_MS),
      ),
      { code: 'too_large' },
    );
  });

  test('a reused message ID is an error, unless the sender allows duplicates', async () => {
    const message = { subject: auditSubject('pillar-api'), msgId: 'twice', payload: Buffer.from('{}') };
    await api.publishDurable(message, startCall(LONG_TIMEOUT_MS));
    await assert.rejects(api.publishDurable(message, startCall(LONG_TIMEOUT_MS)), { code: 'duplicate' });
    const duplicateAck = await api.publishDurable(
      { ...message, allowDuplicate: true },
      startCall(LONG_TIMEOUT_MS),
    );
    assert.equal(duplicateAck.duplicate, true);
  });

  test('malformed trace and budget headers are ignored', async () => {
    const requestHeaders = headers();
    requestHeaders.set('traceparent', 'garbage');
    requestHeaders.set('Colonnade-Budget-Ms', '-5');
    const reply = await attacker.request(kmsMac.subject, `{"sha256_hex":"${HEX}"}`, {
      timeout: LONG_TIMEOUT_MS,
      headers: requestHeaders,
    });
    assert.equal(reply.headers?.get('Nats-Service-Error') ?? '', '');
  });

  test('the service responds again after a server restart', async () => {
    await bus.nats.restart();
    const deadline = performance.now() + 15_000;
    for (;;) {
      const reply = await api
        .request(kmsMac, { sha256_hex: HEX }, startCall(500))
        .catch((error: ColonnadeError) => error.code);
      if (typeof reply !== 'string') break;
      assert.ok(performance.now() < deadline, `still ${reply}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  });
});
