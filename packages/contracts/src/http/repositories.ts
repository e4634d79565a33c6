import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { zTeamName } from '../identity/teams.ts';
import { LIMITS } from '../limits.ts';
import { zCollectionId, zMasterId, zPlainEnv } from '../names.ts';
import { pageSchema, zPageQuery } from './common.ts';
import { defineOperation } from './operation.ts';

export const zRepositoryId = z
  .string()
  .regex(
    /^[a-z0-9][a-z0-9._-]{0,63}$/u,
    'must be 1–64 characters from a–z 0–9 . _ - and begin with a letter or digit',
  );

/** A part of the estate. `collection` includes all collections below it, and `master` means its minions. */
export const zRepositoryScope = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.enum(['all', 'root']) }),
  z.strictObject({
    kind: z.literal('env'),
    id: zPlainEnv.refine((id) => id !== 'base', 'use the kind "root" for the base environment'),
  }),
  z.strictObject({ kind: z.literal('collection'), id: zCollectionId }),
  z.strictObject({ kind: z.literal('master'), id: zMasterId }),
]);
export type RepositoryScope = z.output<typeof zRepositoryScope>;

/** Additional write permissions that a CI job can be given on top of an editor's. */
export const EXTRA_CI_PERMISSIONS = ['salt-control', 'secret-refs'] as const;

/** The permissions of the jobs that sign in through one CI rule. */
export const zRepositoryTrust = z.strictObject({
  ci: z.string().min(1, 'is empty').max(LIMITS.idBytes),
  may: z.enum(['plan', 'apply']),
  allow: z.array(z.enum(EXTRA_CI_PERMISSIONS)).max(EXTRA_CI_PERMISSIONS.length),
});
export type RepositoryTrust = z.output<typeof zRepositoryTrust>;

const zRepositoryUpdate = z.strictObject({
  owns: z.array(zRepositoryScope).max(LIMITS.repositoryEntries).optional(),
  team: zTeamName.nullable().optional(),
  trusts: z.array(zRepositoryTrust).max(LIMITS.repositoryEntries).optional(),
});

export const zRepositoryView = z.strictObject({
  id: z.string(),
  /** The owner of the collection trees that the repository's files create. */
  owner: z.string(),
  /** For a team's repository, these are the team's collections. */
  owns: z.array(zRepositoryScope),
  team: z.string().optional(),
  /** The patterns of the minions that a team's repository owns. */
  minions: z.array(z.string()).optional(),
  trusts: z.array(zRepositoryTrust),
  /** The last commit that was applied, and the clock of that write. */
  applied: z.strictObject({ commit: z.string(), clock: int() }).nullable(),
  clock: int(),
  etag: z.string(),
});

const zReviewState = z.strictObject({ enabled: z.boolean() });

const fields = {
  id: 'Name of the repository.',
  owns: 'The scopes that the repository owns. `kind` is `all`, `root`, `env`, `collection` or `master`. The last three need an `id`. Required unless the repository belongs to a team.',
  team: 'The team whose collections and minions the repository owns, as they are declared now. `null` removes the team. Default: unchanged, or none for a new repository.',
  trusts:
    'The trusted CI rules. `ci` names the rule, `may` is `plan` or `apply`, and `allow` can add `salt-control` and `secret-refs`. Default: unchanged, or none for a new repository.',
};

export const REPOSITORY_OPERATIONS = [
  defineOperation('PUT /review', {
    summary: 'Changes nothing, because reviews are always on',
    permission: 'review:write',
    scope: 'estate',
    team: 'never',
    body: zReviewState,
    answer: zReviewState,
    fields: { enabled: '`false` is rejected.' },
    example: { body: { enabled: true } },
  }),
  defineOperation('GET /review', {
    summary: 'Shows that reviews are on',
    permission: 'estate:read',
    scope: 'none',
    team: 'public',
    answer: zReviewState,
    example: {},
  }),
  defineOperation('POST /repositories', {
    summary: 'Creates a repository whose files manage the given scopes',
    permission: 'review:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    body: zRepositoryUpdate.extend({ id: zRepositoryId }),
    answer: zRepositoryView,
    status: 201,
    fields,
    example: { body: { id: 'main', owns: [{ kind: 'env', id: 'staging' }] } },
  }),
  defineOperation('GET /repositories', {
    summary: 'Lists repositories. A team sees only its own',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    query: zPageQuery,
    answer: pageSchema(zRepositoryView),
    example: {},
  }),
  defineOperation('GET /repositories/:id', {
    summary:
      'Shows one repository. Requires `estate:read` for the whole estate or in its team, or a CI job that the repository trusts',
    permission: 'self:read',
    scope: 'none',
    team: 'own',
    answer: zRepositoryView,
    example: { params: { id: 'main' } },
  }),
  defineOperation('PUT /repositories/:id', {
    summary: 'Changes the scopes of a repository, and the CI rules that it trusts',
    permission: 'review:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    body: zRepositoryUpdate,
    // The warnings name trusted rules that are not in sign_in, or that gain access.
    answer: zRepositoryView.extend({ warnings: z.array(z.string()).optional() }),
    fields,
    ifMatch: '/repositories/:id',
    example: {
      params: { id: 'main' },
      body: { owns: [{ kind: 'env', id: 'staging' }], trusts: [{ ci: 'estate', may: 'plan', allow: [] }] },
    },
  }),
  defineOperation('DELETE /repositories/:id', {
    summary: 'Deletes a repository but keeps its pillars',
    permission: 'review:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    ifMatch: '/repositories/:id',
    example: { params: { id: 'main' } },
  }),
] as const;
