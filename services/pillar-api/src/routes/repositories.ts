import { ColonnadeError, missingRecordErrorOptions, type zRepositoryView } from '@colonnade/contracts';
import type { RepositoryDraft, RepositoryRecord } from '@colonnade/estate-store';
import type { z } from 'zod';
import { recordAuditSummary } from '../estate/audit-annotations.ts';
import { requireServicesUpgraded } from '../estate/upgrade-checks.ts';
import { assertNoOverlap } from '../git/ownership.ts';
import { requireRepositoryRead } from '../git/repository-permissions.ts';
import { buildEtag } from '../http/etag.ts';
import { slicePage } from '../http/pagination.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

/** Routes that turn reviews on or off and manage the repositories whose files own scopes. */
export function repositoryRoutes({ estate, bus, signInSettings }: RouteDeps): readonly Route[] {
  const repositories = createRecordHandlers(estate, {
    noun: 'repository',
    find: ({ id }: { id: string }) => estate.store.getRepository(id),
    view: toRepositoryView,
  });
  const check = async (record: RepositoryDraft) => {
    if (new Set(record.trusts.map(({ ci }) => ci)).size < record.trusts.length)
      throw new ColonnadeError('unprocessable', 'trusts: a CI rule is named twice', { field: 'trusts' });
    assertNoOverlap(record, await estate.store.listRepositories(), await estate.store.listCollections());
  };
  /** An unknown rule is only a warning, because it may be added to the settings later. */
  const withWarnings = <V extends Pick<RepositoryDraft, 'trusts'>>(view: V): V & { warnings?: string[] } => {
    const warnings = view.trusts
      .filter(({ ci }) => !signInSettings?.ci.some(({ name }) => name === ci))
      .map(({ ci }) => `sign_in has no CI rule "${ci}", so no job can sign in with it`);
    return warnings.length === 0 ? view : { ...view, warnings };
  };
  return [
    implement('GET /review', async () => ({ body: { enabled: await estate.store.hasReviews() } })),
    implement('PUT /review', async ({ principal, body: { enabled } }) => {
      if (enabled === (await estate.store.hasReviews())) return { body: { enabled } };
      recordAuditSummary(enabled ? 'enabled' : 'disabled');
      if (enabled) await requireServicesUpgraded(bus, 'review', 'would refuse the estate');
      await estate.write({
        by: principal.sub,
        mutations: [{ kind: 'reviews.switch', isOn: enabled }],
      });
      return { body: { enabled } };
    }),
    implement('POST /repositories', async ({ principal, actor, body: { id, owns, trusts = [] } }) => {
      const record = { id, owner: principal.sub, owns, trusts };
      await check(record);
      const mutations = [{ kind: 'repository.put', expect: 'absent', record }] as const;
      const { clock } = await estate.submit({ door: 'settings', actor, mutations });
      return {
        body: toRepositoryView({ ...record, tick: clock.tick }, clock.incarnation),
        location: `/repositories/${id}`,
      };
    }),
    implement(
      'GET /repositories',
      repositories.list(async (page) =>
        slicePage(await estate.store.listRepositories(), page, ({ id }) => id),
      ),
    ),
    implement('GET /repositories/:id', async ({ principal, params: { id } }) => {
      const record = await estate.store.getRepository(id);
      requireRepositoryRead(principal, record);
      if (record === undefined)
        throw new ColonnadeError(
          'not_found',
          'there is no such repository',
          missingRecordErrorOptions('repository'),
        );
      return { body: toRepositoryView(record, await estate.incarnation()) };
    }),
    implement('PUT /repositories/:id', async (input) => {
      const { body } = input;
      const result = await repositories.change(async ({ tick: expect, ...before }) => {
        const record = {
          id: before.id,
          owner: before.owner,
          owns: body.owns,
          trusts: body.trusts ?? before.trusts,
        };
        await check(record);
        return {
          record: { ...before, ...record },
          door: 'settings',
          mutations: [{ kind: 'repository.put', expect, record }],
        };
      })(input);
      return { ...result, body: result.body && withWarnings(result.body) };
    }),
    implement(
      'DELETE /repositories/:id',
      repositories.remove(async ({ id, tick: expect }) => ({
        door: 'settings',
        mutations: [{ kind: 'repository.delete', id, expect }],
      })),
    ),
  ];
}

function toRepositoryView(
  {
    id,
    owner,
    owns,
    trusts,
    appliedCommit: commit,
    appliedTick: clock = 0,
    tick,
  }: Omit<RepositoryRecord, 'ownsSince'>,
  incarnation: string,
): z.output<typeof zRepositoryView> {
  return {
    id,
    owner,
    owns: [...owns],
    trusts: [...trusts],
    applied: commit === undefined ? null : { commit, clock },
    clock: tick,
    etag: buildEtag(id, incarnation, tick),
  };
}
