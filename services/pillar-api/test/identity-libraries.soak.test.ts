import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createApiClient } from '@colonnade/embedded';
import {
  type ApiWorld,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { ensureVenv } from '@colonnade/test-support/python';
import { waitFor } from '@colonnade/test-support/wait-for';
import { decodeJwt, decodeProtectedHeader, generateKeyPair, SignJWT } from 'jose';

const REQUIREMENTS = ['pyjwt==2.16.0', 'joserfc==1.8.0', 'cryptography==51.0.1'];
const ISSUER = 'https://colonnade.example';

/** Uses PyJWT and joserfc, which are given only the issuer's URL. */
describe('identities verified by other libraries using the published keys', () => {
  let world: ApiWorld;
  let python: string;
  before(async () => {
    python = await ensureVenv('jose', REQUIREMENTS);
    world = await startApiWorld({
      kmsEnv: { KMS_IDENTITY_ISSUER: ISSUER, KMS_IDENTITY_AUDIENCES: 'elsewhere' },
    });
    await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
    const ifNoneMatch = { 'if-none-match': '*' };
    await sendPlain(world.admin, 'PUT', '/masters/m1/minions/web-1', { collections: [] }, ifNoneMatch);
    await sendPlain(world.admin, 'POST', '/tasks/templates', { id: 'deploy', name: 'deploy', schema: {} });
  });
  after(() => world[Symbol.asyncDispose]());

  const verifyInPython = async (
    tokens: readonly { token: string; audience: string }[],
  ): Promise<[string, string][]> => {
    const child = spawn(python, [fileURLToPath(new URL('jose_libraries.py', import.meta.url))]);
    child.stdin.end(JSON.stringify({ issuer: ISSUER, base: world.api.url.replace(/\/$/u, ''), tokens }));
    const [out, err] = await Promise.all([text(child.stdout), text(child.stderr)]);
    assert.notEqual(out, '', err);
    return JSON.parse(out) as [string, string][];
  };

  test('every library accepts valid tokens in both algorithms and rejects invalid ones', async () => {
    const minions = [{ master: 'm1', minion_id: 'web-1' }];
    const created = await sendPlain(world.admin, 'POST', '/tasks', {
      tpl_id: 'deploy',
      minions,
      pillars: [],
    });
    const { id, identity } = toPlainBody(created) as { id: string; identity: { token: string } };
    const client = createApiClient(world.api.url, identity.token);
    const renew = async (body: object) =>
      String(toPlainBody(await sendPlain(client, 'POST', '/identity/renew', body)).token);
    // crypto-kms rejects all tasks until it has seen two heartbeats from pillar-api.
    await waitFor('tasks to be known', () => client.call('POST', '/identity/renew'));
    const es256 = await renew({ algorithm: 'ES256' });
    const foreign = await renew({ audience: 'elsewhere', algorithm: 'ES256' });
    const audience = 'colonnade';
    const validTokens = [
      { token: identity.token, audience },
      { token: es256, audience },
      { token: foreign, audience: 'elsewhere' },
    ];
    const { kid = '' } = decodeProtectedHeader(identity.token);
    const { privateKey } = await generateKeyPair('EdDSA');
    const forged = await new SignJWT(decodeJwt(identity.token))
      .setProtectedHeader({ alg: 'EdDSA', kid })
      .sign(privateKey);
    const [, payload] = identity.token.split('.');
    const unsignedHeader = Buffer.from(JSON.stringify({ alg: 'none', kid })).toString('base64url');
    const invalidTokens = [
      { token: identity.token, audience: 'elsewhere' },
      { token: foreign, audience },
      { token: forged, audience },
      { token: `${unsignedHeader}.${payload}.`, audience },
      { token: identity.token.slice(0, -8), audience },
      { token: identity.token + identity.token, audience },
    ];
    const results = await verifyInPython([...validTokens, ...invalidTokens]);
    assert.deepEqual(results.slice(0, 3), Array(3).fill([`task:${id}`, `task:${id}`]));
    for (const [index, result] of results.slice(3).entries())
      for (const verdict of result) assert.match(verdict, /^refused: /u, String(index));
  });
});
