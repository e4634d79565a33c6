import { z } from 'zod';
import { int } from '../codec.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zOwnEnv } from '../names.ts';
import { pageOf, zPageQuery } from './common.ts';
import { operation } from './operation.ts';

export const zRepositoryId = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,63}$/u, 'must be 1–64 of a–z 0–9 . _ - and begin with a letter or digit');

/** A part of the estate. `collection` includes all collections below it, and `master` means its minions. */
export const zRepositoryScope = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.enum(['all', 'root']) }),
  z.strictObject({ kind: z.literal('env'), id: zOwnEnv.refine((id) => id !== 'base', 'use the kind root') }),
  z.strictObject({ kind: z.literal('collection'), id: zCollectionId }),
  z.strictObject({ kind: z.literal('master'), id: zMasterId }),
]);
export type RepositoryScope = z.output<typeof zRepositoryScope>;

/** What a job may write beyond what an editor may. */
export const REPOSITORY_ALLOWANCES = ['salt-control', 'secret-refs'] as const;

/** What the jobs may do that sign in by one CI rule. */
export const zRepositoryTrust = z.strictObject({
  ci: z.string().min(1, 'is empty').max(LIMITS.idBytes),
  may: z.enum(['plan', 'apply']),
  allow: z.array(z.enum(REPOSITORY_ALLOWANCES)).max(REPOSITORY_ALLOWANCES.length),
});
export type RepositoryTrust = z.output<typeof zRepositoryTrust>;

const zRepositoryUpdate = z.strictObject({
  owns: z.array(zRepositoryScope).min(1, 'name at least one scope').max(LIMITS.repositoryEntries),
  trusts: z.array(zRepositoryTrust).max(LIMITS.repositoryEntries).optional(),
});

export const zRepositoryView = z.strictObject({
  id: z.string(),
  /** The user who owns the trees of collections that its files create. */
  owner: z.string(),
  owns: z.array(zRepositoryScope),
  trusts: z.array(zRepositoryTrust),
  /** The last commit that was applied, and the clock of that write. */
  applied: z.strictObject({ commit: z.string(), clock: int() }).nullable(),
  clock: int(),
  etag: z.string(),
});

const zReviewState = z.strictObject({ enabled: z.boolean() });

const fields = {
  id: 'Name of the repository.',
  owns: 'Its scopes: `kind` is `all`, `root`, or with an `id` one of `env`, `collection` and `master`.',
  trusts:
    'The CI rules whose jobs `may` `plan` or `apply`, by their name in `ci`. `allow` adds `salt-control` and `secret-refs`. Default: as before, or none.',
};

export const REPOSITORY_OPERATIONS = [
  operation('PUT /review', {
    summary: 'Enables or disables reviews. Processes of earlier releases refuse an estate with reviews',
    permission: 'review:write',
    scope: 'estate',
    body: zReviewState,
    answer: zReviewState,
    fields: { enabled: '`false` is refused while there is a repository.' },
    example: { body: { enabled: true } },
  }),
  operation('GET /review', {
    summary: 'Says whether reviews are enabled',
    permission: 'estate:read',
    scope: 'none',
    answer: zReviewState,
    example: {},
  }),
  operation('POST /repositories', {
    summary: 'Creates a repository, whose files own some scopes',
    permission: 'review:write',
    scope: 'estate',
    body: zRepositoryUpdate.extend({ id: zRepositoryId }),
    answer: zRepositoryView,
    status: 201,
    fields,
    example: { body: { id: 'main', owns: [{ kind: 'env', id: 'staging' }] }, after: ['PUT /review'] },
  }),
  operation('GET /repositories', {
    summary: 'Lists repositories',
    permission: 'estate:read',
    scope: 'estate',
    query: zPageQuery,
    answer: pageOf(zRepositoryView),
    example: {},
  }),
  operation('GET /repositories/:id', {
    summary: 'Shows one repository. Needs `estate:read` for the whole estate, or the trust of the repository',
    permission: 'self:read',
    scope: 'none',
    answer: zRepositoryView,
    example: { params: { id: 'main' } },
  }),
  operation('PUT /repositories/:id', {
    summary: 'Changes the scopes of a repository, and the CI rules that it trusts',
    permission: 'review:write',
    scope: 'estate',
    body: zRepositoryUpdate,
    answer: zRepositoryView,
    fields,
    ifMatch: '/repositories/:id',
    example: {
      params: { id: 'main' },
      body: { owns: [{ kind: 'env', id: 'staging' }], trusts: [{ ci: 'estate', may: 'plan', allow: [] }] },
    },
  }),
  operation('DELETE /repositories/:id', {
    summary: 'Deletes a repository. Its pillars stay',
    permission: 'review:write',
    scope: 'estate',
    ifMatch: '/repositories/:id',
    example: { params: { id: 'main' } },
  }),
] as const;
