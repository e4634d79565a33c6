import { randomBytes } from 'node:crypto';
import {
  type CollectionCreate,
  ColonnadeError,
  getErrorDetails,
  LIMITS,
  missingRecordErrorOptions,
  type ScopeTarget,
} from '@colonnade/contracts';
import type { CollectionRecord, PillarRecord } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import { warnOfForgeableRule } from '../access/rule-exposure.ts';
import type { Principal } from '../auth/authenticate.ts';
import { createPermissionFilter, requirePermission, requirePermissionOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import { buildCollectionEvent } from '../estate/estate-events.ts';
import { createOwnershipCheck, listRepositoryScopes } from '../git/ownership.ts';
import { toCreatePreconditionError } from '../http/etag.ts';
import { slicePage } from '../http/pagination.ts';
import { createRecordHandlers, withWarningsInBody } from '../http/record-handlers.ts';
import { implement, type Route } from '../http/route.ts';
import { previewRule } from '../minions/membership/preview.ts';
import { serializeRule } from '../minions/membership/rule.ts';
import type { RouteDeps } from './deps.ts';
import { toCollectionView } from './views.ts';

/** Routes for collections. Each tree has one owner, whose `sub` is part of the environments of its pillars. */
export function collectionRoutes({ estate, idempotency }: RouteDeps): readonly Route[] {
  const collections = createRecordHandlers(estate, {
    noun: 'collection',
    find: ({ id }: { id: string }) => estate.store.getCollection(id),
    view: toCollectionView,
    target: ({ id }) => toScopeTarget(id),
  });
  const setRule = (rule: string | undefined) =>
    withWarningsInBody(
      collections.change(async ({ tick: expect, rule: _, ...before }) => {
        const record = rule === undefined ? before : { ...before, rule };
        return {
          record,
          door: 'rule',
          mutations: [{ kind: 'collection.rule', id: record.id, expect, rule }],
          events: [buildCollectionEvent('collection.updated', record)],
        };
      }),
    );
  return [
    implement('POST /collections', async (input) => {
      const { principal, body, conditions } = input;
      if (body.owner !== undefined && body.owner !== principal.sub) {
        requirePermission(principal.permissions, 'collection:assign-owner');
      }
      const { replayed, view } = await idempotency.once(
        input,
        'POST /collections',
        async (buildReplayRow) => {
          const record = await buildCollection(estate, body, principal);
          const replayData = fromPlain({ ...record, parentId: record.parentId ?? null });
          const result = await estate
            .submit({
              actor: input.actor,
              door: 'membership',
              mutations: [{ kind: 'collection.put', expect: 'absent', record }],
              events: [buildCollectionEvent('collection.created', record)],
              idempotency: buildReplayRow(replayData),
            })
            .catch((error) => {
              throw toCreatePreconditionError(error, conditions);
            });
          return { result, replayData };
        },
        async (replayData, tick) => {
          const record = replayData as unknown as Omit<CollectionRecord, 'tick' | 'parentId'> & {
            parentId: string | null;
          };
          const collection = { ...record, parentId: record.parentId ?? undefined, tick };
          await requirePermissionOn(principal, 'collection:write', toScopeTarget(collection.id));
          return { view: toCollectionView(collection, await estate.incarnation()) };
        },
      );
      return { body: view, location: toCollectionPath(view.id), replayed };
    }),
    implement(
      'GET /collections',
      collections.list(async (page, isVisible) =>
        slicePage((await estate.store.listCollections()).filter(isVisible), page, ({ id }) => id),
      ),
    ),
    implement('GET /collections/:id', async ({ principal, permission, params: { id }, query }) => {
      const branch = await estate.store.getBranch(id);
      const collection = branch.at(-1);
      if (collection === undefined)
        throw new ColonnadeError(
          'not_found',
          'there is no such collection',
          missingRecordErrorOptions('collection'),
        );
      await requirePermissionOn(principal, permission, toScopeTarget(id));
      const isVisible = await createPermissionFilter(principal, permission);
      const visibleAncestors = branch
        .slice(0, -1)
        .filter((ancestor) => isVisible(toScopeTarget(ancestor.id)));
      const ancestors = visibleAncestors.map(({ id, name }) => ({ id, name }));
      const pillarList = await listCollectionPillars(estate.store, id, isVisible);
      const safeguards = query.safeguards === 'show' ? await readSafeguards(estate, id, branch) : undefined;
      const view = toCollectionView(collection, await estate.incarnation());
      return { body: { ...view, ancestors, ...pillarList, safeguards } };
    }),
    implement(
      'PATCH /collections/:id',
      withWarningsInBody(
        collections.change(async ({ tick: expect, ...before }, { body }) => {
          const record = {
            ...before,
            name: body.name ?? before.name,
            parentId: body.parent_id === undefined ? before.parentId : (body.parent_id ?? undefined),
          };
          return {
            record,
            door: 'membership',
            mutations: [{ kind: 'collection.put', expect, record }],
            events: [buildCollectionEvent('collection.updated', record, before)],
          };
        }),
      ),
    ),
    implement(
      'DELETE /collections/:id',
      collections.remove(
        async (collection) => ({
          door: 'membership',
          mutations: [{ kind: 'collection.delete', id: collection.id, expect: collection.tick }],
          events: [buildCollectionEvent('collection.deleted', collection)],
        }),
        (error, { id }) => addUsageHint(error, id),
      ),
    ),
    implement('PUT /collections/:id/rule', async (input) => await setRule(serializeRule(input.body))(input)),
    implement('POST /collections/:id/rule/preview', async (input) => {
      const { id } = await collections.find(input);
      const preview = await previewRule(estate, input.principal.sub, id, input.body.rule);
      const risks = await warnOfForgeableRule(estate.store, id, input.body.rule);
      return {
        body:
          risks.length === 0 ? preview : { ...preview, warnings: [...(preview.warnings ?? []), ...risks] },
      };
    }),
    implement('DELETE /collections/:id/rule', setRule(undefined)),
  ];
}

/** A child inherits its parent's owner. A root belongs to the caller, unless an admin names another user. */
async function buildCollection(
  estate: Estate,
  body: CollectionCreate,
  principal: Principal,
): Promise<Omit<CollectionRecord, 'tick'>> {
  const id = body.id ?? randomBytes(12).toString('hex');
  const parentId = body.parent_id ?? undefined;
  await requirePermissionOn(principal, 'collection:write', toScopeTarget(parentId ?? id));
  if (parentId === undefined) return { id, name: body.name, parentId, owner: body.owner ?? principal.sub };
  const parent = await estate.store.getCollection(parentId);
  if (parent === undefined) {
    throw new ColonnadeError(
      'unprocessable',
      'parent_id: no such collection',
      missingRecordErrorOptions('collection', 'parent_id'),
    );
  }
  if (body.owner !== undefined && body.owner !== parent.owner) {
    const reason = "owner: a collection inherits its parent's owner; leave this field out";
    throw new ColonnadeError('unprocessable', reason, { field: 'owner' });
  }
  return { id, name: body.name, parentId, owner: parent.owner };
}

/** Adds a hint on where to find whatever still uses the collection. */
function addUsageHint(error: unknown, id: string): unknown {
  const hints: Record<string, string> = {
    children: 'GET /collections names them (parent_id)',
    members: `GET /minions?collection=${encodeURIComponent(id)} names them`,
    pillars: `GET ${toCollectionPath(id)} names them`,
  };
  const hint = hints[getErrorDetails(error, 'in_use')?.obstacle ?? ''];
  if (hint === undefined || !(error instanceof ColonnadeError)) return error;
  return new ColonnadeError('conflict', `${error.message}: ${hint}`, { cause: error });
}

/** Kept small because pillars are read with their values, which can be 256 KiB each. */
const CHUNK_ROWS = 50;

/**
 * Lists a collection's own pillars, without inherited ones, in pid order. Clients need this to find the pids, because
 * the general list of pillars omits them, as it does in Salt.Box.
 */
export async function listCollectionPillars(
  store: Pick<Estate['store'], 'listPillars'>,
  id: string,
  isVisible: (pillar: PillarRecord) => boolean = () => true,
  limit: number = LIMITS.pageRows,
) {
  const pillars: { pid: string; name: string; is_secret: boolean }[] = [];
  let after: string | undefined;
  do {
    const page = { after, limit: Math.min(CHUNK_ROWS, limit - pillars.length) };
    const { rows, next } = await store.listPillars({ tgtTypes: ['collection'], tgtId: id }, page);
    pillars.push(
      ...rows.filter(isVisible).map(({ pid, name, isSecret }) => ({ pid, name, is_secret: isSecret })),
    );
    after = next;
  } while (after !== undefined && pillars.length < limit);
  return { pillars, pillars_more: after !== undefined };
}

function toScopeTarget(id: string): ScopeTarget {
  return { tgtType: 'collection', tgtId: id };
}

function toCollectionPath(id: string): string {
  return `/collections/${encodeURIComponent(id)}`;
}

async function readSafeguards({ store }: Estate, id: string, branch: readonly CollectionRecord[]) {
  const protections = (await store.listProtections()).filter(
    ({ collection }) => collection === undefined || branch.some((ancestor) => ancestor.id === collection),
  );
  const repository = (await store.listRepositories()).find((candidate) =>
    createOwnershipCheck(listRepositoryScopes(candidate), branch)({ kind: 'collection', id }),
  );
  return { protections: protections.map((protection) => protection.id), repository: repository?.id ?? null };
}
