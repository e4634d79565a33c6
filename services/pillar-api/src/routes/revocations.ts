import {
  type CallContext,
  ColonnadeError,
  missingRecordErrorOptions,
  withNewDeadline,
} from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { isKnownToKms, toUserName } from '@colonnade/identity';
import { withdrawProposals } from '../approvals/withdraw.ts';
import { findAuditedSpelling, findAuditedUsers } from '../audit/known-users.ts';
import { expireToken, isTokenLive, type TokenDraft } from '../auth/api-token.ts';
import type { Principal } from '../auth/authenticate.ts';
import { findPersonCredentials, listOwnApiTokens, type PersonCredentials } from '../auth/person.ts';
import { buildRevocationRecord, isRevocation, type RevocationTarget } from '../auth/revocations.ts';
import { findTokenSpelling, suggestUserName } from '../auth/similar-users.ts';
import { recordAuditSummary } from '../estate/audit-annotations.ts';
import { recordTokenDeletions } from '../estate/audit-changes.ts';
import type { BookkeepingMutation, Estate } from '../estate/estate.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { findLeftBehind } from '../exposure/left-behind.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import { buildAdminGuard } from '../identity/admin-guard.ts';
import { isRetiredBootstrapToken } from '../identity/retired-token.ts';
import { buildExpiredTokenDeletions, removeSignInsFromKms } from '../identity/sign-ins.ts';
import type { RouteDeps } from './deps.ts';
import { toRevocationView, toTokenView } from './views.ts';

/** Routes that revoke OpenID Connect tokens before they expire, and end a user's sign-ins and API tokens. */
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
      const { sub, jti = '' } = body;
      if (sub === undefined && oidc === undefined && signInSettings === undefined) {
        throw new ColonnadeError(
          'conflict',
          'no issuer is configured, so there is nothing to revoke; delete API tokens instead',
        );
      }
      const nowMs = Date.now();
      const buildRecord = (target: RevocationTarget) =>
        buildRevocationRecord(target, nowMs, config.oidcMaxTokenAgeS);
      const tokens = await estate.store.listTokens();
      const person = sub === undefined ? undefined : await findPerson(estate, sub, tokens);
      const record = buildRecord(sub === undefined ? { jti } : { sub: toUserName(sub) });
      const isKnown = person !== undefined && (await isKnownUser(bus, record.sub, person, call));
      const signIns = person?.signIns ?? [];
      const ownTokens = (person ? listOwnApiTokens(person, tokens, isKnown) : []).filter(
        (token) => !isRetiredBootstrapToken(token),
      );
      if (person && !isKnown && ownTokens.length === 0) await refuseOtherCase(bus, record.sub, tokens, call);
      const ownIds = new Set(ownTokens.map(({ id }) => id));
      const isLive = (token: ApiTokenRecord) => isTokenLive(token, nowMs);
      if (person) recordAuditSummary([`user: ${record.sub}`, ...ownIds].join(', token: '));
      // Bearer tokens are matched by name, which may differ from the name that their holder signs in with.
      const aliases =
        oidc === undefined ? [] : [...(person?.names ?? [])].filter((name) => name !== record.sub);
      const records = [record, ...aliases.map((name) => buildRecord({ sub: name }))];
      const otherRevocations = tokens.filter(
        (token) => isRevocation(token) && !records.some(({ id }) => id === token.id),
      );
      const adminGuard = await buildAdminGuard(
        { estate, signInSettings },
        principal,
        ownTokens.filter(isLive),
      ).catch((cause: unknown) => {
        if (!(cause instanceof ColonnadeError)) throw cause;
        const message = `nothing was revoked, because ${record.sub} has an admin token, and ${cause.message}`;
        throw new ColonnadeError(cause.code, message, { cause });
      });
      // Everything ends in the store first, so that it is refused even while crypto-kms is down.
      await withdrawProposals(
        estate,
        {
          by: principal.sub,
          reason: `its author${person === undefined ? "'s token" : ''} was revoked`,
          isAffected: (holder) =>
            person ? person.owns(holder) || ownIds.has(holder.tokens[0].id) : holder.jti === jti,
        },
        [
          ...adminGuard,
          ...records.map((revocation) => toPutMutation(revocation, tokens)),
          ...[...signIns, ...ownTokens].map(
            (token) => ({ kind: 'token.put', expect: undefined, record: expireToken(token) }) as const,
          ),
          ...buildExpiredTokenDeletions(otherRevocations, dateGuard.trustedNowMs() ?? 0),
        ],
      );
      recordTokenDeletions([...ownTokens, ...signIns.filter(isLive)]);
      // Many proposals can use up the request's time.
      const newCall = () => withNewDeadline(config.requestBudgetMs, call);
      await deleteEndedTokens({ estate, kms }, principal, ownTokens, newCall());
      await removeSignInsFromKms({ kms, config }, principal, signIns, call);
      const view = toRevocationView(record);
      const location = `/revocations/${record.id}`;
      if (person === undefined) return { body: view, location };
      const names = new Set([...person.names, ...person.apiTokens.map((token) => token.sub)]);
      const outcome = {
        sign_ins_ended: signIns.filter(isLive).length,
        api_tokens_deleted: ownTokens.filter(isLive).map(toTokenView),
        api_tokens: person.apiTokens
          .filter((token) => isLive(token) && !ownIds.has(token.id))
          .map(toTokenView),
        left_behind: await findLeftBehind({ store: estate.store, bus, call: newCall() }, names),
      };
      const warnings =
        isKnown || ownTokens.length > 0
          ? undefined
          : [
              `no sign-in or token names the user ${sub}, so the name can't be checked; ${suggestUserName(record.sub, tokens)}`,
            ];
      return { body: { ...view, ...outcome, warnings }, location };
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

/** Removes API tokens that have ended. A record stays until crypto-kms has forgotten it, so the call can be retried. */
async function deleteEndedTokens(
  { estate, kms }: Pick<RouteDeps, 'estate' | 'kms'>,
  principal: Principal,
  tokens: readonly ApiTokenRecord[],
  call: CallContext,
): Promise<void> {
  // A bearer token from OIDC_ISSUER cannot sign grants.
  const removable = tokens.filter((token) => principal.tokenId !== undefined || !isKnownToKms(token));
  if (removable.length === 0) return;
  await Promise.all(removable.filter(isKnownToKms).map(({ id }) => kms.deleteReader(principal, id, call)));
  const mutations = removable.map(({ id }) => ({ kind: 'token.delete', id, expect: undefined }) as const);
  await estate.write({ by: principal.sub, mutations, events: [] });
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

/** @throws ColonnadeError `unprocessable` if this unknown name is a known one in another letter case */
async function refuseOtherCase(
  bus: RouteDeps['bus'],
  user: string,
  tokens: readonly ApiTokenRecord[],
  call: CallContext,
): Promise<void> {
  const known = findTokenSpelling(user, tokens) ?? (await findAuditedSpelling(bus, user, call));
  if (known === undefined || known === user) return;
  throw new ColonnadeError(
    'unprocessable',
    `nothing was revoked, because no sign-in or token names the user ${user}, and letter case counts; did you mean ${known}?`,
    { field: 'sub' },
  );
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
