import { ColonnadeError, missing } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { userNameOf } from '@colonnade/identity';
import { withdraw } from '../approvals/withdraw.ts';
import { isLive, type TokenDraft } from '../auth/api-token.ts';
import { type Traces, tracePerson } from '../auth/person.ts';
import { isRevocation, type Revoked, revocationRecord } from '../auth/revocations.ts';
import type { Bookkeeping, Estate } from '../estate/estate.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { cutPage, pageOptions, writeCursor } from '../http/pages.ts';
import { implement, type Route } from '../http/route.ts';
import { deletionsOfExpired, endSignIns } from '../identity/sign-ins.ts';
import type { Parts } from './parts.ts';
import { viewRevocation, viewToken } from './views.ts';

/** Routes that revoke OpenID Connect tokens before they expire and end a user's sign-ins. */
export function revocationRoutes({
  estate,
  kms,
  oidc,
  signInSettings,
  config,
  dateGuard,
}: Parts): readonly Route[] {
  return [
    implement('POST /revocations', async ({ principal, body, call }) => {
      if (oidc === undefined && signInSettings === undefined) {
        throw new ColonnadeError(
          'conflict',
          'no issuer is configured, so there is nothing to revoke; delete API tokens instead',
        );
      }
      const nowMs = Date.now();
      const buildRecord = (target: Revoked) => revocationRecord(target, nowMs, config.oidcMaxTokenAgeS);
      const tokens = await estate.store.listTokens();
      const { sub, jti = '' } = body;
      const person = sub === undefined ? undefined : await findPerson(estate, sub, tokens);
      const record = buildRecord(sub === undefined ? { jti } : { sub: userNameOf(sub) });
      // Bearer tokens are matched by name, which may differ from the name that their holder signs in with.
      const aliases =
        oidc === undefined ? [] : [...(person?.names ?? [])].filter((name) => name !== record.sub);
      const records = [record, ...aliases.map((name) => buildRecord({ sub: name }))];
      const others = tokens.filter(
        (token) => isRevocation(token) && !records.some(({ id }) => id === token.id),
      );
      await withdraw(
        estate,
        {
          by: principal.sub,
          reason: `its author${person === undefined ? "'s token" : ''} was revoked`,
          isAffected: person?.owns ?? ((holder) => holder.jti === jti),
        },
        [
          ...records.map((revocation) => toPutMutation(revocation, tokens)),
          ...deletionsOfExpired(others, dateGuard.trustedNowMs() ?? 0),
        ],
      );
      await endSignIns({ estate, kms }, principal, person?.signIns ?? [], call);
      const api_tokens = person?.apiTokens.filter((token) => isLive(token, nowMs)).map(viewToken);
      return { body: { ...viewRevocation(record), api_tokens }, location: `/revocations/${record.id}` };
    }),
    implement('GET /revocations', async ({ query }) => {
      const revocations = (await estate.store.listTokens()).filter(isRevocation);
      const { rows, next } = cutPage(revocations, pageOptions(query), ({ id }) => id);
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

function toPutMutation(record: TokenDraft, stored: readonly ApiTokenRecord[]): Bookkeeping {
  return { kind: 'token.put', expect: stored.find(({ id }) => id === record.id)?.tick ?? 'absent', record };
}

/** @param user a user name, or the user's subject at the issuer */
async function findPerson(
  { store }: Estate,
  user: string,
  tokens: readonly ApiTokenRecord[],
): Promise<Traces> {
  const openProposals = await readOpenProposals(store);
  const participants = openProposals.flatMap(({ author, approvals }) => [
    author,
    ...approvals.map(({ person }) => person),
  ]);
  return tracePerson(user, tokens, participants);
}
