import { ColonnadeError } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { userNameOf } from '../auth/oidc-user.ts';
import { isRevocation, type Revoked, revocationRecord } from '../auth/revocations.ts';
import type { Estate } from '../estate/estate.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import type { Parts } from './parts.ts';
import { viewRevocation } from './views.ts';

/** The most expired revocations that one write removes. */
const SWEPT = 100;

/** Revokes tokens of the OpenID Connect issuer before they expire. */
export function revocationRoutes({ estate, oidc }: Parts): readonly Route[] {
  return [
    implement('POST /revocations', async ({ principal, body }) => {
      if (oidc === undefined) {
        throw new ColonnadeError('conflict', 'no issuer is configured: API tokens are deleted, not revoked');
      }
      const what = (body.sub === undefined ? { jti: body.jti } : { sub: userNameOf(body.sub) }) as Revoked;
      const record = revocationRecord(what, Date.now(), oidc.maxAgeS);
      const expect = (await estate.store.getToken(record.id))?.tick ?? 'absent';
      await estate.write({
        by: principal.sub,
        mutations: [{ kind: 'token.put', expect, record }, ...(await sweep(estate, record.id))],
        events: [],
      });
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
        throw new ColonnadeError('not_found', 'there is no such revocation');
      const mutations = [{ kind: 'token.delete', id, expect: record.tick }] as const;
      await estate.write({ by: principal.sub, mutations, events: [] });
      return {};
    }),
  ];
}

async function sweep(estate: Estate, but: string): Promise<Mutation[]> {
  const nowMs = Date.now();
  const ended = (await estate.store.listTokens()).filter(
    (token) => isRevocation(token) && token.id !== but && (token.expiresAtMs ?? 0) <= nowMs,
  );
  return ended.slice(0, SWEPT).map(({ id, tick }) => ({ kind: 'token.delete', id, expect: tick }));
}
