import { ColonnadeError, missing } from '@colonnade/contracts';
import { userNameOf } from '@colonnade/identity';
import { isRevocation, type Revoked, revocationRecord } from '../auth/revocations.ts';
import type { Bookkeeping, Estate } from '../estate/estate.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import { deletionsOfExpired, endSignIns } from '../identity/sign-ins.ts';
import type { Parts } from './parts.ts';
import { viewRevocation } from './views.ts';

/** Routes that revoke OpenID Connect tokens before they expire and end a user's sign-ins. */
export function revocationRoutes({ estate, kms, oidc, signInSettings, config }: Parts): readonly Route[] {
  return [
    implement('POST /revocations', async ({ principal, body, call }) => {
      if (oidc === undefined && signInSettings === undefined) {
        throw new ColonnadeError(
          'conflict',
          'no issuer is configured, so there is nothing to revoke; delete API tokens instead',
        );
      }
      const what = (body.sub === undefined ? { jti: body.jti } : { sub: userNameOf(body.sub) }) as Revoked;
      const record = revocationRecord(what, Date.now(), config.oidcMaxTokenAgeS);
      const expect = (await estate.store.getToken(record.id))?.tick ?? 'absent';
      await estate.write({
        by: principal.sub,
        mutations: [{ kind: 'token.put', expect, record }, ...(await sweep(estate, record.id))],
        events: [],
      });
      if (body.sub !== undefined)
        await endSignIns({ estate, kms }, principal, await signInsOf(estate, body.sub), call);
      return { body: viewRevocation(record), location: `/revocations/${record.id}` };
    }),
    implement('GET /revocations', async ({ query }) => {
      const all = (await estate.store.listTokens()).filter(isRevocation);
      const { rows, next } = cutPage(all, pageOptions(query), ({ id }) => id);
      return { body: { items: rows.map(viewRevocation), next_cursor: writeCursor(next) } };
    }),
    implement('DELETE /revocations/:id', async ({ principal, params: { id } }) => {
      const record = await estate.store.getToken(id);
      if (record === undefined || !isRevocation(record))
        throw new ColonnadeError('not_found', 'there is no such revocation', missing('revocation'));
      const mutations = [{ kind: 'token.delete', id, expect: record.tick }] as const;
      await estate.write({ by: principal.sub, mutations, events: [] });
      return {};
    }),
  ];
}

/** @param user a user name, or the user's subject at the issuer */
async function signInsOf(estate: Estate, user: string) {
  const name = userNameOf(user);
  const tokens = await estate.store.listTokens();
  return tokens.filter(
    ({ sub, identity }) => identity !== undefined && (sub === name || identity.subject === user),
  );
}

async function sweep(estate: Estate, but: string): Promise<Bookkeeping[]> {
  const others = (await estate.store.listTokens()).filter((token) => isRevocation(token) && token.id !== but);
  return deletionsOfExpired(others, Date.now());
}
