import { Readable } from 'node:stream';
import {
  BULK_MEDIA_TYPES,
  type CallContext,
  COMMIT_ANNOTATION,
  ColonnadeError,
  PLAN_DIGEST_ANNOTATION,
  REPOSITORY_ANNOTATION,
} from '@colonnade/contracts';
import type { RepositoryRecord } from '@colonnade/estate-store';
import { closeReplacedProposals } from '../approvals/cleanup.ts';
import { canAuthorStillWrite } from '../approvals/current-rights.ts';
import type { Principal } from '../auth/authenticate.ts';
import { annotateAudit, recordAuditSummary } from '../estate/audit-annotations.ts';
import { createFieldError } from '../estate/field-error.ts';
import type { Actor } from '../estate/pipeline-types.ts';
import { applyFiles } from '../git/apply.ts';
import { addExistingSchemaViolationNotes } from '../git/existing-violations.ts';
import { pullInheritedFiles } from '../git/inherited.ts';
import { type FilesPlanDeps, planFiles } from '../git/plan.ts';
import { pullFiles } from '../git/pull.ts';
import { openUploadedFiles } from '../git/read-files.ts';
import {
  authorizeApplier,
  authorizePlanner,
  requireCurrentTeam,
  requireRepositoryRead,
} from '../git/repository-permissions.ts';
import { createRequestQueue } from '../git/request-queue.ts';
import type { Route } from '../http/route.ts';
import { implementStreamed } from '../http/streamed-route.ts';
import { buildBulkDeps, type RouteDeps } from './deps.ts';

type Body = { stream: Readable; disconnectSignal: AbortSignal } | undefined;

/** Routes for keeping the estate as files in git: pull, plan and apply. */
export function estateFileRoutes(deps: RouteDeps): readonly Route[] {
  const { estate } = deps;
  const teams = deps.signInSettings?.teams ?? {};
  const enqueue = createRequestQueue();

  /** Checks permissions first, so that only an authorized caller learns that a repository does not exist. */
  async function authorizeRepository<T>(
    id: string | undefined,
    check: (record: RepositoryRecord | undefined) => T,
  ) {
    const repository = id === undefined ? undefined : await estate.store.getRepository(id);
    const checked = check(repository);
    if (id === undefined) return { repository, checked };
    annotateAudit({ [REPOSITORY_ANNOTATION]: id });
    if (repository === undefined) throw new ColonnadeError('not_found', `there is no repository ${id}`);
    return { repository, checked };
  }

  async function openRequest(
    body: Body,
    caller: Principal,
    actor: Actor,
    authorize: typeof authorizePlanner,
  ) {
    if (body === undefined) throw new ColonnadeError('bad_request', 'the request needs a body');
    // Do not destroy the stream if reading stops early, because the response uses the same connection.
    const { head, readRest } = await openUploadedFiles(body.stream.iterator({ destroyOnReturn: false }));
    const { repository, checked: principal } = await authorizeRepository(head.repository, (record) =>
      authorize(caller, record, teams),
    );
    if (head.commit !== undefined) annotateAudit({ [COMMIT_ANNOTATION]: head.commit });
    return { readRest, request: { head, repository, principal, actor, signal: body.disconnectSignal } };
  }

  return [
    implementStreamed('GET /estate-files', async ({ principal, query }) => {
      const { repository } = await authorizeRepository(query.repository, (record) =>
        requireRepositoryRead(principal, record),
      );
      const seenTick = query.seen === undefined ? undefined : Number(query.seen);
      const team = repository?.team && requireCurrentTeam(repository.id, repository.team, teams);
      const lines = await enqueue(principal.rateKey, () => {
        if (query.inherited !== 'true') return pullFiles(estate.store, repository, seenTick);
        if (repository !== undefined && team !== undefined)
          return pullInheritedFiles(estate.store, repository, team);
        throw createFieldError('inherited', "needs a team's repository");
      });
      return {
        mediaType: `${BULK_MEDIA_TYPES.json}; charset=utf-8`,
        stream: Readable.from(lines, { objectMode: false }),
      };
    }),
    implementStreamed('POST /estate-files/plan', async ({ principal, actor, query, body, call }) => {
      const { readRest, request } = await openRequest(body, principal, actor, authorizePlanner);
      const report = await enqueue(principal.rateKey, async () => {
        const plan = await planFiles(buildPlanDeps(deps, call), { ...request, records: await readRest() });
        return query.check === 'true'
          ? await addExistingSchemaViolationNotes(buildPlanDeps(deps, call), plan, request)
          : plan.report;
      });
      annotateAudit({ [PLAN_DIGEST_ANNOTATION]: report.digest });
      return { body: report };
    }),
    implementStreamed(
      'POST /estate-files/apply',
      async ({ principal, actor, query: { confirm }, body, call }) => {
        const { readRest, request } = await openRequest(body, principal, actor, authorizeApplier);
        const {
          repository,
          head: { commit },
        } = request;
        if (repository === undefined || commit === undefined)
          throw new ColonnadeError(
            'unprocessable',
            'the head record of an apply must specify a repository and a commit',
          );
        const report = await enqueue(principal.rateKey, async () =>
          applyFiles(buildPlanDeps(deps, call), {
            ...request,
            records: await readRest(),
            repository,
            commit,
            confirm,
            onApplied: (applied) => closeReplacedProposals(deps, applied),
          }),
        );
        if (report.changes.length === 0 && report.changes_more === 0) recordAuditSummary('no changes');
        return { body: report };
      },
    ),
  ];
}

function buildPlanDeps(deps: RouteDeps, call: CallContext): FilesPlanDeps {
  return {
    ...buildBulkDeps(deps, call),
    teams: deps.signInSettings?.teams ?? {},
    canStillWrite: (proposal, location) =>
      canAuthorStillWrite(deps.estate.store, proposal, location, deps.signInSettings?.teams),
  };
}
