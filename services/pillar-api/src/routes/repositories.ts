import { ColonnadeError, missingRecordErrorOptions, type zRepositoryView } from '@colonnade/contracts';
import type { RepositoryDraft, RepositoryRecord } from '@colonnade/estate-store';
import type { z } from 'zod';
import { assertNoOverlap } from '../git/ownership.ts';
import { hasRepositoryPermission, listTrusts, requireRepositoryRead } from '../git/repository-permissions.ts';
import {
  listVisibleScopes,
  type RepositoryUpdate,
  resolveRepositoryUpdate,
} from '../git/repository-update.ts';
import { buildEtag } from '../http/etag.ts';
import { slicePage } from '../http/pagination.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

/** Routes that manage the repositories whose files own scopes. */
export function repositoryRoutes({ estate, signInSettings }: RouteDeps): readonly Route[] {
  const repositories = createRecordHandlers(estate, {
    noun: 'repository',
    find: ({ id }: { id: string }) => estate.store.getRepository(id),
    view: toRepositoryView,
  });
  const buildDraft = async (
    { id, owner }: Pick<RepositoryDraft, 'id' | 'owner'>,
    update: RepositoryUpdate,
    before?: RepositoryRecord,
  ): Promise<RepositoryDraft> => {
    const record = { id, owner, ...resolveRepositoryUpdate(update, before, signInSettings?.teams ?? {}) };
    assertNoOverlap(record, await estate.store.listRepositories(), await estate.store.listCollections());
    return record;
  };
  /** An unknown rule is only a warning, because it may be added to the settings later. */
  const listUnknownRules = (trusts: RepositoryDraft['trusts']): string[] =>
    trusts
      .filter(({ ci }) => !signInSettings?.ci.some(({ name }) => name === ci))
      .map(({ ci }) => `sign_in has no CI rule "${ci}", so no job can sign in with it`);
  return [
    implement('GET /review', async () => ({ body: { enabled: true } })),
    implement('PUT /review', async ({ body }) => {
      if (body.enabled) return { body };
      throw new ColonnadeError(
        'conflict',
        'reviews are always on; to stop using them, delete your protections, schemas and repositories',
      );
    }),
    implement('POST /repositories', async ({ principal, actor, body: { id, ...update } }) => {
      const record = await buildDraft({ id, owner: principal.sub }, update);
      const mutations = [{ kind: 'repository.put', expect: 'absent', record }] as const;
      const { clock } = await estate.submit({ door: 'settings', actor, mutations });
      return {
        body: toRepositoryView({ ...record, tick: clock.tick }, clock.incarnation),
        location: `/repositories/${id}`,
      };
    }),
    implement('GET /repositories', ({ principal, permission, query }) =>
      repositories.page({ principal, permission }, query, async (page) => {
        principal.access.checks.count += 1;
        const records = await estate.store.listRepositories();
        const visible = records.filter((record) => hasRepositoryPermission(principal, record, permission));
        return slicePage(visible, page, ({ id }) => id);
      }),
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
      const warnings: string[] = [];
      const result = await repositories.change(async (before) => {
        const record = await buildDraft(before, input.body, before);
        warnings.push(...listUnknownRules(listTrusts(record)));
        if (before.team !== undefined && record.trusts.length > 0)
          warnings.push(
            `the trusted CI jobs are no longer limited to the team ${before.team.name}, so they can read every plain value`,
          );
        const { team: _, ...kept } = before;
        return {
          record: { ...kept, ...record },
          door: 'settings',
          mutations: [{ kind: 'repository.put', expect: before.tick, record }],
        };
      })(input);
      return { ...result, body: result.body && { ...result.body, ...(warnings.length > 0 && { warnings }) } };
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
    team,
    appliedCommit: commit,
    appliedTick: clock = 0,
    tick,
  }: Omit<RepositoryRecord, 'ownsSince' | 'scopeTicks'>,
  incarnation: string,
): z.output<typeof zRepositoryView> {
  return {
    id,
    owner,
    owns: listVisibleScopes({ owns, team }),
    ...(team && { team: team.name, minions: [...team.minions] }),
    trusts: [...listTrusts({ trusts, team })],
    applied: commit === undefined ? null : { commit, clock },
    clock: tick,
    etag: buildEtag(id, incarnation, tick),
  };
}
