// Helpers for signing in with the CLI at a local OIDC issuer.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { findFreePort } from '@colonnade/test-support/free-port';
import type { OidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Operator } from './operator.ts';

/** The value for `sign_in.people`. Each group is named after its role. */
export const buildPeopleConfig = ({ url }: OidcIssuer) => ({
  issuer: url,
  client_id: 'colonnade',
  roles: ['admin', 'viewer'].map((role) => ({ group: role, role })),
});

/** Runs `colonnade login` and acts as the browser. */
export async function signInAs(
  operator: Pick<Operator, 'resolvePath' | 'run'>,
  issuer: OidcIssuer,
  role: string,
): Promise<void> {
  await rm(operator.resolvePath('address'), { force: true });
  await writeFile(
    operator.resolvePath('browser'),
    '#!/bin/sh\necho "$1" >address.new; mv address.new address\n',
    {
      mode: 0o755,
    },
  );
  const browse = async () => {
    const address = await waitFor('the address', () => readFile(operator.resolvePath('address'), 'utf8'), {
      limitMs: 120_000,
    });
    const { redirect_uri, state, nonce } = Object.fromEntries(new URL(address).searchParams);
    const code = await issuer.sign({ sub: 'ann', groups: [role], nonce, jti: randomUUID() });
    await (await fetch(`${redirect_uri}?state=${state}&code=${code}`)).text();
  };
  const login = operator.run(`BROWSER=./browser colonnade login --port ${await findFreePort()}`);
  const [output] = await Promise.all([login, browse()]);
  assert.match(output, /^Signed in as ann/u);
}
