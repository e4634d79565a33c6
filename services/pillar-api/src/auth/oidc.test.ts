import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { tempDir } from '@colonnade/test-support/temp';
import { loadOidcVerifier } from './oidc.ts';

test("a workload's token of type JWT never passes for a user's, even if its issuer and audience are trusted", async () => {
  await using dir = await tempDir('oidc');
  await using issuer = await startOidcIssuer('portal');
  const oidcRolesFile = path.join(dir.path, 'roles.json');
  await writeFile(oidcRolesFile, '[{"group":"operators","role":"viewer"}]', { mode: 0o600 });
  const settings = {
    oidcIssuer: issuer.url,
    oidcAudience: 'portal',
    oidcRolesFile,
    oidcAlgorithms: ['RS256'],
    oidcSubClaim: 'sub',
    oidcGroupsClaim: 'groups',
    oidcMaxTokenAgeS: 900,
  };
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
