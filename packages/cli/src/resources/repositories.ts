import type { OperationResponse } from '@colonnade/api-client';
import { ColonnadeError, EXTRA_CI_PERMISSIONS, type RepositoryScope } from '@colonnade/contracts';
import { buildConditionalHeaders, defineApiCommand } from '../api-command.ts';
import { defineCommand, type ParsedOptions } from '../command.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss } from '../terminal/losses.ts';
import { type OutputField, showResult } from '../terminal/results.ts';

type Repository = OperationResponse<'GET /repositories/:id'>;
type RepositoryChanges = {
  owns?: RepositoryScope[] | undefined;
  team?: string | null | undefined;
  trusts?: Repository['trusts'];
};

const args = { name: { help: 'repository' } } as const;
const SCOPE_OPTIONS = {
  all: { help: 'the whole estate; required for membership rules' },
  base: { alias: 'root', help: 'the pillars of base' },
  env: { value: 'NAME', repeat: true, help: 'an environment; repeatable' },
  collection: { value: 'ID', repeat: true, help: 'a collection and its descendants; repeatable' },
  master: { value: 'ID', repeat: true, help: 'the minions of a master; repeatable' },
  team: {
    value: 'NAME',
    help: 'the collections and minions of a team, whose members can then use the repository',
  },
} as const;
const CI_OPTION = {
  ci: { value: 'RULE', required: true, help: 'the name of a CI rule under sign_in' },
} as const;

const getReviewFields = (): OutputField[] => [['reviews', 'enabled']];

export const REPOSITORY_COMMANDS = [
  defineApiCommand('review enable', {
    group: 'confirm that reviews are on',
    summary: 'change nothing, because reviews are always on',
    examples: [['review enable', 'always succeeds']],
    calls: 'PUT /review',
    body: () => ({ enabled: true }),
    fields: getReviewFields,
  }),
  defineApiCommand('review status', {
    summary: 'show that reviews are on',
    examples: [['review status', 'always enabled']],
    calls: 'GET /review',
    fields: getReviewFields,
  }),
  defineApiCommand('repository create', {
    group: 'choose which pillars a folder in git manages',
    summary: 'manage a set of scopes from a folder in git',
    details:
      'A scope can belong to only one repository. You own any new collection trees that the repository’s files create.',
    args: { name: { help: 'its name: a–z 0–9 . _ -' } },
    options: SCOPE_OPTIONS,
    examples: [
      ['repository create main --all', 'for the whole estate'],
      ['repository create shop --collection shop', 'for one tree of collections'],
    ],
    calls: 'POST /repositories',
    body: ({ args: { name }, options }) => ({ id: name, ...parseScopeOptions(options) }),
    fields: getRepositoryFields,
  }),
  defineApiCommand('repository delete', {
    summary: 'delete a repository, keeping its pillars',
    args,
    examples: [['repository delete main --yes', 'without asking']],
    confirmation: ({ name }) => `delete repository ${name}`,
    calls: 'DELETE /repositories/:id',
  }),
  defineApiCommand('repository get', {
    summary: 'show a repository’s scopes, trusted CI rules and last applied commit',
    args,
    examples: [['repository get main', 'one repository']],
    calls: 'GET /repositories/:id',
    fields: getRepositoryFields,
  }),
  defineApiCommand('repository list', {
    summary: 'list repositories',
    examples: [['repository list', 'all of them']],
    calls: 'GET /repositories',
    columns: { NAME: 'id', OWNS: formatScopes, APPLIED: ({ applied }) => applied?.commit.slice(0, 12) ?? '' },
  }),
  defineCommand({
    path: 'repository set',
    summary: 'change the scopes that a repository owns',
    details:
      'List every scope that the repository should own. Use --team again after the team’s collections or minions have changed. Pull the files again before the next plan.',
    args,
    options: { ...SCOPE_OPTIONS, ...ACCEPT_LOSS_OPTION },
    examples: [['repository set main --base --collection shop', 'only these two']],
    calls: ['PUT /repositories/:id'],
    run(session, { args: { name }, options }) {
      const scopes = parseScopeOptions(options);
      return updateRepository(session, name, async ({ team, trusts }) => {
        if (team !== undefined && !('team' in scopes) && trusts.length > 0) {
          const text = `the trusted CI jobs of ${name} lose their team's limits, and can read every plain value`;
          await confirmLoss(session, { text, isLoss: true }, options.yes);
        }
        return { owns: undefined, team: null, ...scopes };
      });
    },
  }),
  defineCommand({
    path: 'repository trust',
    summary: 'let jobs that match a CI rule plan or apply a repository’s files',
    details:
      'A job that may plan can read all plain values, like a viewer. A job that may apply is an editor of the repository’s scopes. In a team’s repository, both are limited to what the team may read and write. Neither can decrypt secrets.',
    args,
    options: {
      ...CI_OPTION,
      may: {
        value: 'WHAT',
        required: true,
        choices: ['plan', 'apply'],
        help: 'plan (includes pull) or apply (includes plan)',
      },
      allow: {
        value: 'WHAT',
        repeat: true,
        choices: EXTRA_CI_PERMISSIONS,
        help: 'also write pillars that control Salt (salt-control), or place secrets (secret-refs); repeatable',
      },
    },
    examples: [
      ['repository trust main --ci estate-plan --may plan', 'for pull requests'],
      ['repository trust main --ci estate-apply --may apply --allow secret-refs', 'for the main branch'],
    ],
    calls: ['PUT /repositories/:id'],
    run(session, { args: { name }, options: { ci, may, allow } }) {
      if (may === 'plan' && allow.length > 0) throw usageError('--allow requires --may apply');
      const trust = { ci, may, allow: [...new Set(allow)] };
      return updateRepository(session, name, ({ trusts }) => ({
        trusts: [...trusts.filter((existing) => existing.ci !== ci), trust],
      }));
    },
  }),
  defineCommand({
    path: 'repository untrust',
    summary: 'revoke a CI rule’s permission to plan or apply',
    args,
    options: CI_OPTION,
    examples: [['repository untrust main --ci estate-plan', 'takes effect on the next request']],
    calls: ['PUT /repositories/:id'],
    run: (session, { args: { name }, options: { ci } }) =>
      updateRepository(session, name, ({ trusts }) => {
        if (trusts.some((existing) => existing.ci === ci))
          return { trusts: trusts.filter((existing) => existing.ci !== ci) };
        throw new ColonnadeError('not_found', `the repository ${name} does not trust the CI rule ${ci}`);
      }),
  }),
];

async function updateRepository(
  session: Session,
  id: string,
  getChanges: (before: Repository) => RepositoryChanges | Promise<RepositoryChanges>,
) {
  const api = session.api();
  const before = await api.call('GET /repositories/:id', { params: { id } });
  const body = { owns: before.owns, trusts: before.trusts, ...(await getChanges(before)) };
  const changed = await api.call('PUT /repositories/:id', {
    params: { id },
    body,
    headers: buildConditionalHeaders(before.etag),
  });
  await showResult(session, changed, getRepositoryFields);
  for (const warning of changed.warnings ?? []) session.out.note(`warning: ${warning}`);
}

function parseScopeOptions({
  all,
  base,
  env,
  collection,
  master,
  team,
}: ParsedOptions<typeof SCOPE_OPTIONS>): { owns: RepositoryScope[] } | { team: string } {
  const scopes: RepositoryScope[] = [
    ...(base || env.includes('base') ? [{ kind: 'root' } as const] : []),
    ...env.filter((id) => id !== 'base').map((id) => ({ kind: 'env', id }) as const),
    ...collection.map((id) => ({ kind: 'collection', id }) as const),
    ...master.map((id) => ({ kind: 'master', id }) as const),
  ];
  if ([all, team !== undefined, scopes.length > 0].filter(Boolean).length !== 1)
    throw usageError('specify either --all, or --team, or any of --base, --env, --collection and --master');
  return team === undefined ? { owns: all ? [{ kind: 'all' }] : scopes } : { team };
}

function formatScopes({ owns, team }: Repository): string {
  if (team !== undefined) return `team ${team}`;
  return owns
    .map((scope) => {
      if ('id' in scope) return `${scope.kind} ${scope.id}`;
      return scope.kind === 'root' ? 'base' : scope.kind;
    })
    .join(', ');
}

function getRepositoryFields(repository: Repository): OutputField[] {
  const { id, owner, trusts, applied } = repository;
  return [
    ['name', id],
    ['owns', formatScopes(repository)],
    ['owner', owner],
    ...trusts.map(
      ({ ci, may, allow }): OutputField => ['trusts', `ci/${ci} to ${[may, ...allow].join(', ')}`],
    ),
    ['applied', applied === null ? 'nothing yet' : `${applied.commit} at clock ${applied.clock}`],
  ];
}
