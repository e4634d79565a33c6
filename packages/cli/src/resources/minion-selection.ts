// Scripts take an empty `minion list --state` as proof that a change has arrived, so it must rest on some minions.
import type { OperationQuery, OperationResponse } from '@colonnade/api-client';
import { ColonnadeError, getRolePermissions, LIMITS, shortenList } from '@colonnade/contracts';
import type { Session } from '../session.ts';

type Api = ReturnType<Session['api']>;
type Selection = Omit<OperationQuery<'GET /minions'>, 'limit' | 'cursor'>;

const MAX_LISTED_CHILDREN = 8;

export function fetchMinionPage(
  api: Api,
  { master, search, ...filter }: Selection,
  { limit, cursor }: { limit: number; cursor: string | undefined },
): Promise<OperationResponse<'GET /minions'>> {
  const query = { ...filter, limit: String(limit), cursor };
  if (master === undefined || search !== undefined)
    return api.call('GET /minions', { query: { master, search, ...query } });
  // Prefer this route, because its audit record names the master.
  return api.call('GET /masters/:master/minions', { params: { master }, query });
}

/**
 * Explains why a list is empty, if the reason may not be the one that the user expects. Without `state`, it only warns.
 * @throws ColonnadeError `not_found` | `forbidden` if there was no minion to check
 */
export async function checkEmptyMinionList(session: Session, selection: Selection): Promise<void> {
  const { api, out, lists } = session;
  const warn = (text: string) => {
    out.note(`warning: ${text}`);
    lists.mayBeFiltered = false;
  };
  const { state } = selection;
  if (state === undefined)
    return await requireVisible(api(), selection).then(
      () => noteChildCollections(session, selection),
      (error: unknown) => {
        if (!(error instanceof ColonnadeError)) throw error;
        warn(error.message);
      },
    );
  if (!(await hasMinion(api(), { ...selection, state: undefined }))) {
    await requireVisible(api(), selection);
    const members = selection.collection === undefined ? '' : ' (--collection selects only direct members)';
    throw new ColonnadeError('not_found', `no minion matches in any state${members}`);
  }
  if (await isScoped(api())) warn('your scoped role may hide other minions');
  const states = state.split(',');
  if (!states.includes('behind') || states.includes('unknown')) return;
  if (await hasMinion(api(), { ...selection, state: 'unknown' }))
    warn('some minions are unknown, so they may be behind too; add "unknown" to --state');
}

async function requireVisible(api: Api, { collection: id }: Selection): Promise<void> {
  if (await isScoped(api))
    throw new ColonnadeError('forbidden', 'your scoped role shows no matching minion, but there may be some');
  if (id !== undefined) await api.call('GET /collections/:id', { params: { id } });
}

async function noteChildCollections(session: Session, { collection }: Selection): Promise<void> {
  if (collection === undefined || !session.isHumanReadable) return;
  const collections = await session.api().readAll('GET /collections', {});
  const children = collections.filter(({ parent_id }) => parent_id === collection).map(({ id }) => id);
  if (children.length === 0) return;
  const names = shortenList(children, MAX_LISTED_CHILDREN).join(', ');
  session.out.note(
    `--collection selects only direct members. The collections below ${collection} are ${names}.`,
  );
}

async function isScoped(api: Api): Promise<boolean> {
  return !getRolePermissions((await api.call('GET /whoami')).roles).has('estate:read');
}

/** A page can be empty without being the last. */
async function hasMinion(api: Api, selection: Selection): Promise<boolean> {
  let page = await fetchMinionPage(api, selection, { limit: 1, cursor: undefined });
  while (page.items.length === 0 && page.next_cursor !== null)
    page = await fetchMinionPage(api, selection, { limit: LIMITS.pageRows, cursor: page.next_cursor });
  return page.items.length > 0;
}
