import { ColonnadeError } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { isTokenLive } from '../auth/api-token.ts';
import { findPersonCredentials } from '../auth/person.ts';
import { findMinionExposure } from '../exposure/minion-exposure.ts';
import { describeRestores } from '../exposure/restores.ts';
import { findSecretRecipients } from '../exposure/secret-exposure.ts';
import { type ExposureResults, toExposedSecrets } from '../exposure/secrets.ts';
import { findServiceExposure } from '../exposure/service-exposure.ts';
import { findUserExposure } from '../exposure/user-exposure.ts';
import { decodeCursor, encodeCursor } from '../http/pagination.ts';
import { implement, type OperationInput, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

const INDIRECT_ACCESS_NOTE = 'An editor may also have read other secrets through a minion.';
const DELETE_FIRST_NOTE = 'Delete a compromised minion and its Salt key before you rotate.';
const REVOKE_FIRST_NOTE = 'Revoke the enrollments of a compromised service before you rotate.';

/** Lists the secrets to replace after a user leaves or a host is compromised, and who got one. Nothing is decrypted. */
export function exposureRoutes({ estate, bus, retention }: RouteDeps): readonly Route[] {
  return [
    implement('GET /pillars/:pid/exposure', async ({ params, query, call }) => {
      const deps = { store: estate.store, bus, call, retention: retention.settings };
      const { next, ...page } = await findSecretRecipients(deps, params.pid, decodeCursor(query.cursor));
      return { body: { ...page, next_cursor: encodeCursor(next) } };
    }),
    implement('GET /exposure', async (input) => {
      const { findings, limits, lookupSecrets, next } = await findExposure(
        { store: estate.store, bus, call: input.call },
        input.query,
      );
      const { keepDays } = retention.settings;
      if (keepDays !== undefined) limits.push(`The history is kept for ${keepDays} days.`);
      if (next === undefined && input.query.user !== undefined)
        limits.push(...describeLiveTokens(input.query.user, await estate.store.listTokens()));
      if (next === undefined) limits.push(getFinalNote(input.query));
      return {
        body: {
          items: await toExposedSecrets(estate.store, findings),
          limits,
          ...(lookupSecrets !== undefined && lookupSecrets > 0 && { lookup_secrets: lookupSecrets }),
          next_cursor: encodeCursor(next),
        },
      };
    }),
  ];
}

type Deps = Parameters<typeof findServiceExposure>[0];
type Query = OperationInput<'GET /exposure'>['query'];

/** Returns one page of the secrets that a user, a service or a minion may know. */
export async function findExposure(deps: Deps, query: Query): Promise<ExposureResults> {
  const results = await findForSubject(deps, query);
  if (query.cursor === undefined)
    for (const gap of await describeRestores(deps.store)) results.limits.push(`Warning: ${gap}`);
  return results;
}

async function findForSubject(deps: Deps, query: Query): Promise<ExposureResults> {
  const { user, master, minion_id: id, service, collections, cursor } = query;
  if (user !== undefined && (master ?? id ?? service ?? collections) === undefined)
    return await findUserExposure(deps, user, decodeCursor(cursor));
  const formerCollections = collections?.split(',') ?? [];
  if (service !== undefined && (user ?? master ?? id) === undefined)
    return await findServiceExposure(
      deps,
      { id: service, collections: formerCollections },
      decodeCursor(cursor),
    );
  if ((user ?? service) === undefined && master !== undefined && id !== undefined)
    return await findMinionExposure(
      deps,
      { master, id, collections: formerCollections },
      decodeCursor(cursor),
    );
  throw new ColonnadeError(
    'unprocessable',
    'user: specify either user, or master and minion_id, or service',
    {
      field: 'user',
    },
  );
}

function getFinalNote({ user, service }: Query): string {
  if (user !== undefined) return INDIRECT_ACCESS_NOTE;
  return service === undefined ? DELETE_FIRST_NOTE : REVOKE_FIRST_NOTE;
}

/** Rotating a secret is no use while the user has a token that can reveal it again. */
function describeLiveTokens(user: string, tokens: readonly ApiTokenRecord[]): string[] {
  return findPersonCredentials(user, tokens)
    .apiTokens.filter((token) => isTokenLive(token, Date.now()))
    .map(
      ({ id, sub }) =>
        `The API token ${id} of ${sub} still works. To delete it, run: colonnade token delete ${id}`,
    );
}
