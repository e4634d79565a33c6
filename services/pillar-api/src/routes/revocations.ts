import { type CallContext, ColonnadeError, missingRecordErrorOptions } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { toUserName } from '@colonnade/identity';
import { withdrawProposals } from '../approvals/withdraw.ts';
import { findAuditedUsers } from '../audit/known-users.ts';
import { isTokenLive, type TokenDraft } from '../auth/api-token.ts';
import { findPersonCredentials, type PersonCredentials } from '../auth/person.ts';
import { buildRevocationRecord, isRevocation, type RevocationTarget } from '../auth/revocations.ts';
import { suggestUserName } from '../auth/similar-users.ts';
import type { BookkeepingMutation, Estate } from '../estate/estate.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import { buildExpiredTokenDeletions, endSignIns } from '../identity/sign-ins.ts';
import type { RouteDeps } from './deps.ts';
import { toRevocationView, toTokenView } from './views.ts';

/** Routes that revoke OpenID Connect tokens before they expire and end a user's sign-ins. */
export function revocationRoutes({
  estate,
  bus,
  kms,
  oidc,
  signInSettings,
  config,
  dateGuard,
}: RouteDeps): readonly Route[] {
  return [
    implement('POST /revocations', async ({ principal, body, call }) => {
      if (oidc === undefined && signInSettings === undefined) {
        throw new ColonnadeError(
          'conflict',
          'no issuer is configured, so there is nothing to revoke; delete API tokens instead',
        );
      }
      const nowMs = Date.now();
      const buildRecord = (target: RevocationTarget) =>
        buildRevocationRecord(target, nowMs, config.oidcMaxTokenAgeS);
      const tokens = await estate.store.listTokens();
      const { sub, jti = '' } = body;
      const person = sub === undefined ? undefined : await findPerson(estate, sub, tokens);
      const record = buildRecord(sub === undefined ? { jti } : { sub: toUserName(sub) });
      // Bearer tokens are matched by name, which may differ from the name that their holder signs in with.
      const aliases =
        oidc === undefined ? [] : [...(person?.names ?? [])].filter((name) => name !== record.sub);
      const records = [record, ...aliases.map((name) => buildRecord({ sub: name }))];
      const otherRevocations = tokens.filter(
        (token) => isRevocation(token) && !records.some(({ id }) => id === token.id),
      );
      await withdrawProposals(
        estate,
        {
          by: principal.sub,
          reason: `its author${person === undefined ? "'s token" : ''} was revoked`,
          isAffected: person?.owns ?? ((holder) => holder.jti === jti),
        },
        [
          ...records.map((revocation) => toPutMutation(revocation, tokens)),
          ...buildExpiredTokenDeletions(otherRevocations, dateGuard.trustedNowMs() ?? 0),
        ],
      );
      await endSignIns({ estate, kms }, principal, person?.signIns ?? [], call);
      const api_tokens = person?.apiTokens.filter((token) => isTokenLive(token, nowMs)).map(toTokenView);
      const view = { ...toRevocationView(record), api_tokens };
      const location = `/revocations/${record.id}`;
      const sign_ins_ended = person?.signIns.filter((token) => isTokenLive(token, nowMs)).length;
      const warnings =
        person === undefined || (await isKnownUser(bus, record.sub, person, call))
          ? undefined
          : [
              `no sign-in or token names the user ${sub}, so the name can't be checked; ${suggestUserName(record.sub, tokens)}`,
            ];
      return { body: { ...view, sign_ins_ended, warnings }, location };
    }),
    implement('GET /revocations', async ({ query }) => {
      const revocations = (await estate.store.listTokens()).filter(isRevocation);
      const { rows, next } = slicePage(revocations, parsePageOptions(query), ({ id }) => id);
      return { body: { items: rows.map(toRevocationView), next_cursor: encodeCursor(next) } };
    }),
    implement('DELETE /revocations/:id', async ({ principal, params: { id } }) => {
      const record = await estate.store.getToken(id);
      if (record === undefined || !isRevocation(record))
        throw new ColonnadeError(
          'not_found',
          'there is no such revocation',
          missingRecordErrorOptions('revocation'),
        );
      const mutations = [{ kind: 'token.delete', id, expect: record.tick }] as const;
      await estate.write({ by: principal.sub, mutations, events: [] });
      return {};
    }),
  ];
}

async function isKnownUser(
  bus: RouteDeps['bus'],
  user: string,
  { identities, signIns, apiTokens }: PersonCredentials,
  call: CallContext,
): Promise<boolean> {
  if (identities.length + signIns.length > 0 || apiTokens.some(({ sub }) => sub === user)) return true;
  return (await findAuditedUsers(bus, [user], call)).has(user);
}

function toPutMutation(record: TokenDraft, stored: readonly ApiTokenRecord[]): BookkeepingMutation {
  return { kind: 'token.put', expect: stored.find(({ id }) => id === record.id)?.tick ?? 'absent', record };
}

/** @param user a user name, or the user's subject at the issuer */
async function findPerson(
  { store }: Estate,
  user: string,
  tokens: readonly ApiTokenRecord[],
): Promise<PersonCredentials> {
  const openProposals = await readOpenProposals(store);
  const participants = openProposals.flatMap(({ author, approvals }) => [
    author,
    ...approvals.map(({ person }) => person),
  ]);
  return findPersonCredentials(user, tokens, participants);
}
