import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { type ApiWorld, readAuditRecords, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { inProcess } from './in-process.ts';

describe('every HTTP request', () => {
  let world: ApiWorld;
  before(async () => {
    world = await startApiWorld({ start: inProcess });
  });
  after(() => world[Symbol.asyncDispose]());

  /** Sends raw bytes and returns the response's head and body, read until the connection closes. */
  function sendRaw(head: string, body = ''): Promise<string> {
    const { hostname, port } = new URL(world.api.url);
    return new Promise((resolve, reject) => {
      let response = '';
      const socket = connect(Number(port), hostname, () => socket.write(`${head}\r\n\r\n${body}`));
      socket.on('data', (chunk) => {
        response += chunk.toString();
      });
      socket.on('error', reject);
      socket.on('close', () => resolve(response));
    });
  }

  /** Each case has a method, a path and extra headers, followed by the expected status and error code. */
  const CASES = [
    ['GET', '/masters/%zz', '', 400, 'bad_request'],
    ['GET', '/%', '', 400, 'bad_request'],
    ['POST', '/pillars/%ff%00/reveal?x=%zz', '', 400, 'bad_request'],
    ['GET', `/pillars/${'x'.repeat(2000)}`, '', 404, 'not_found'],
    ['GET', '/nowhere', '\r\nExpect: nonsense', 404, 'not_found'],
    ['GET', '/masters', '\r\nExpect: nonsense', 200, undefined],
    ['CONNECT', 'example.com:443', '', 405, 'method_not_allowed'],
    ['TRACE', '/masters', '', 405, 'method_not_allowed'],
    ['OPTIONS', '*', '', 404, 'not_found'],
    ['GET', 'http://elsewhere.example/masters', '', 200, undefined],
    ['GET', '/masters', '\r\nUpgrade: websocket\r\nConnection: Upgrade', 200, undefined],
  ] as const;
  for (const [index, [method, uri, extraHeaders, status, code]] of CASES.entries()) {
    for (const isAuthenticated of [true, false]) {
      const name = `${method} ${uri.slice(0, 40)}${extraHeaders.trim()} of ${isAuthenticated ? 'somebody' : 'a stranger'}`;
      test(`is audited: ${name}`, async () => {
        const id = `every-${index}-${isAuthenticated}`;
        const authHeader = isAuthenticated ? `\r\nAuthorization: Bearer ${world.adminToken}` : '';
        const close = extraHeaders.includes('Connection') ? '' : '\r\nConnection: close';
        const requestHead = `${method} ${uri} HTTP/1.1\r\nHost: x\r\nAudit-ID: ${id}${authHeader}${extraHeaders}${close}`;
        const response = await sendRaw(
          extraHeaders.includes('Upgrade') ? `${requestHead}, close` : requestHead,
        );
        const expectedStatus = isAuthenticated ? status : 401;
        const expectedCode = isAuthenticated ? code : 'unauthorized';
        assert.match(response, new RegExp(`^HTTP/1.1 ${expectedStatus} `, 'u'));
        assert.match(response, new RegExp(`\r\naudit-id: ${id}\r\n`, 'iu'));
        if (expectedStatus >= 400) assert.match(response, new RegExp(`"code":"${expectedCode}"`, 'u'));
        const findCompletedRecord = async () =>
          (await readAuditRecords(world.bus)).find(
            ({ auditID, stage }) => auditID === id && stage === 'ResponseComplete',
          );
        const { requestURI, user, responseStatus } = await waitFor('the record', findCompletedRecord);
        assert.deepEqual(
          [requestURI, user.username, responseStatus?.code, responseStatus?.reason],
          [uri, isAuthenticated ? 'bootstrap-admin' : 'system:anonymous', expectedStatus, expectedCode],
        );
      });
    }
  }

  test('is audited and rejected if it has no Host header', async () => {
    const headers = `Audit-ID: no-host\r\nAuthorization: Bearer ${world.adminToken}\r\nConnection: close`;
    assert.match(await sendRaw(`GET /masters HTTP/1.1\r\n${headers}`), /^HTTP\/1\.1 400 .*"field":"Host"/su);
    const findRecord = async () =>
      (await readAuditRecords(world.bus)).find(({ auditID }) => auditID === 'no-host');
    assert.equal((await waitFor('the record', findRecord)).responseStatus?.code, 400);
  });

  test('is audited even if its body is never completed', async () => {
    const { hostname, port } = new URL(world.api.url);
    const head = `POST /pillars HTTP/1.1\r\nHost: x\r\nAudit-ID: half\r\nAuthorization: Bearer ${world.adminToken}`;
    const rest = '\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{"name":';
    const socket = connect(Number(port), hostname, () => socket.end(head + rest));
    const findRecord = async () =>
      (await readAuditRecords(world.bus)).find(({ auditID }) => auditID === 'half');
    const { stage, user } = await waitFor('the record', findRecord);
    assert.deepEqual([stage, user.username], ['ResponseComplete', 'bootstrap-admin']);
    socket.destroy();
  });
});
