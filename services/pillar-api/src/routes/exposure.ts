import { ColonnadeError } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { isTokenLive } from '../auth/api-token.ts';
import { findPersonCredentials } from '../auth/person.ts';
import { findMinionExposure } from '../exposure/minion-exposure.ts';
import { type ExposureResults, toExposedSecrets } from '../exposure/secrets.ts';
import { findUserExposure } from '../exposure/user-exposure.ts';
import { decodeCursor, encodeCursor } from '../http/pagination.ts';
import { implement, type OperationInput, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

const INDIRECT_ACCESS_NOTE = 'An editor may also have read other secrets through a minion.';
const DELETE_FIRST_NOTE = 'Delete a compromised minion and its Salt key before you rotate.';

/** Lists the secrets to replace after a user leaves or a minion is compromised. Nothing is decrypted. */
export function exposureRoutes({ estate, bus, retention }: RouteDeps): readonly Route[] {
  const find = async ({ query, call }: OperationInput<'GET /exposure'>): Promise<ExposureResults> => {
    const { user, master, minion_id: id, collections, cursor } = query;
    const deps = { store: estate.store, bus, call };
    if (user !== undefined && (master ?? id ?? collections) === undefined)
      return await findUserExposure(deps, user, decodeCursor(cursor));
    if (user === undefined && master !== undefined && id !== undefined)
      return await findMinionExposure(
        deps,
        { master, id, collections: collections?.split(',') ?? [] },
        decodeCursor(cursor),
      );
    throw new ColonnadeError('unprocessable', 'user: specify either user, or master and minion_id', {
      field: 'user',
    });
  };
  return [
    implement('GET /exposure', async (input) => {
      const { findings, limits, lookupSecrets, next } = await find(input);
      const { keepDays } = retention.settings;
      if (keepDays !== undefined) limits.push(`The history is kept for ${keepDays} days.`);
      if (next === undefined && input.query.user !== undefined)
        limits.push(...describeLiveTokens(input.query.user, await estate.store.listTokens()));
      if (next === undefined)
        limits.push(input.query.user === undefined ? DELETE_FIRST_NOTE : INDIRECT_ACCESS_NOTE);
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

/** Rotating a secret is no use while the user has a token that can reveal it again. */
function describeLiveTokens(user: string, tokens: readonly ApiTokenRecord[]): string[] {
  return findPersonCredentials(user, tokens)
    .apiTokens.filter((token) => isTokenLive(token, Date.now()))
    .map(
      ({ id, sub }) =>
        `The API token ${id} of ${sub} still works. To delete it, run: colonnade token delete ${id}`,
    );
}
