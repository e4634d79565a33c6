import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { tempDir } from '@colonnade/test-support/temp';
import { loadOidcVerifier } from './oidc.ts';

async function writeSettings(dir: string, oidcIssuer: string) {
  const oidcRolesFile = path.join(dir, 'roles.json');
  await writeFile(oidcRolesFile, '[{"group":"operators","role":"viewer"}]', { mode: 0o600 });
  return {
    oidcIssuer,
    oidcAudience: 'portal',
    oidcRolesFile,
    oidcAlgorithms: ['RS256'],
    oidcSubClaim: 'sub',
    oidcGroupsClaim: 'groups',
    oidcMaxTokenAgeS: 900,
  };
}

test("a workload's token of type JWT never passes for a user's, even if its issuer and audience are trusted", async () => {
  await using dir = await tempDir('oidc');
  await using issuer = await startOidcIssuer('portal');
  const settings = await writeSettings(dir.path, issuer.url);
  const verify = async (claims: object) =>
    loadOidcVerifier(settings, undefined)?.verify(
      await issuer.sign({ sub: 'shop', ...claims }, { header: { typ: 'JWT' } }),
      Date.now(),
    );
  assert.equal((await verify({ colonnade: ['operators'] }))?.sub, 'shop');
  await assert.rejects(verify({ colonnade: { kind: 'service', service: 'shop' } }), {
    code: 'unauthorized',
    message: /workload/u,
  });
});

test('refuses incomplete settings, and an issuer whose keys would travel unencrypted', async () => {
  await using dir = await tempDir('oidc');
  const settings = await writeSettings(dir.path, 'https://id.example');
  assert.ok(loadOidcVerifier(settings, undefined));
  for (const [change, message] of [
    [{ oidcIssuer: undefined }, /set together/u],
    [{ oidcAudience: undefined }, /set together/u],
    [{ oidcRolesFile: undefined }, /set together/u],
    [{ oidcIssuer: 'http://id.example' }, /must be https/u],
  ] as const)
    assert.throws(() => loadOidcVerifier({ ...settings, ...change }, undefined), {
      code: 'misconfigured',
      message,
    });
});

test('users whose tokens have no subject are told apart by their names', async () => {
  await using dir = await tempDir('oidc');
  await using issuer = await startOidcIssuer('portal');
  const settings = await writeSettings(dir.path, issuer.url);
  const verifier = loadOidcVerifier({ ...settings, oidcSubClaim: 'login' }, undefined);
  for (const [claims, subject] of [
    [{ login: 'ann', sub: 'id-1' }, 'id-1'],
    [{ login: 'bob', sub: '' }, 'bob'],
    [{ login: 'cy' }, 'cy'],
  ] as const) {
    const identity = await verifier?.verify(await issuer.sign(claims), Date.now());
    assert.equal(identity?.account.subject, subject);
  }
});

test('OIDC_ROLES_FILE can name only declared teams', async () => {
  await using dir = await tempDir('oidc');
  const settings = await writeSettings(dir.path, 'https://id.example');
  await writeFile(settings.oidcRolesFile, '[{"group":"web","role":"editor","team":"web"}]');
  assert.throws(() => loadOidcVerifier(settings, undefined), {
    code: 'misconfigured',
    message: /roles.json: 0.team: the team web is not declared/u,
  });
});
