import {
  ColonnadeError,
  hooksGenerationProgress,
  hooksGetGeneration,
  hooksGetMinionPolicyStatus,
  hooksHistory,
  hooksList,
  hooksListGenerations,
  hooksPolicyDiff,
  hooksRequestGeneration,
  hooksRunManually,
} from '@colonnade/contracts';
import { maySeeHookOutput, redactFailure, redactHookOutput } from '../auth/hook-output.ts';
import { waitForHooks } from '../estate/wait-for-hooks.ts';
import { isReceiptOwed } from '../estate/write-receipts.ts';
import { encodeCursor, parsePageOptions, slicePage } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

/** Routes that list hooks and generations, show their results, and run them manually. hook-runner does the work. */
export function hookRoutes({ bus, estate }: RouteDeps): readonly Route[] {
  return [
    // Responds as soon as the request is stored, without waiting for the generation to run.
    implement('POST /generations', async ({ principal, body, call }) => {
      await bus.request(hooksRequestGeneration, { all: body?.all ?? false }, call);
      // The generation will run either way. Without a receipt, a second try only asks for another.
      if (isReceiptOwed()) await estate.write({ by: principal.sub, mutations: [] }).catch(() => undefined);
      return {};
    }),
    implement('GET /generations', async ({ principal, query, call }) => {
      const { generations, next } = await bus.request(hooksListGenerations, toPageRequest(query), call);
      const items = generations.map((generation) => redactFailure(principal.access, generation));
      return { body: { items, next_cursor: encodeCursor(next) } };
    }),
    implement('GET /generations/:id', async ({ principal: { access }, params, call }) => {
      const generation = await bus.request(hooksGetGeneration, params, call);
      const failed = generation.failed.map((failure) => redactFailure(access, failure));
      return { body: { ...redactFailure(access, generation), failed } };
    }),
    implement('GET /generations/current', async ({ call }) => ({
      body: await bus.request(hooksGenerationProgress, {}, call),
    })),
    // The diff contains plain values from all of the minion's scopes, so it needs the permission for the whole estate.
    implement('GET /masters/:master/minions/:id/policies/diff', async ({ params: { master, id }, call }) => ({
      body: await bus.request(hooksPolicyDiff, { master, minion_id: id }, call),
    })),
    implement(
      'GET /masters/:master/minions/:id/policies',
      async ({ principal, params: { master, id }, call }) => {
        const status = await bus.request(hooksGetMinionPolicyStatus, { master, minion_id: id }, call);
        return { body: { ...status, generation: redactFailure(principal.access, status.generation) } };
      },
    ),
    implement('GET /hooks', async ({ query, call }) => {
      const { events } = await bus.request(hooksList, {}, call);
      const { rows, next } = slicePage(events, parsePageOptions(query), ({ event }) => event);
      return { body: { items: [...rows], next_cursor: encodeCursor(next) } };
    }),
    implement(
      'GET /hooks/runs',
      async ({ principal: { access }, query: { limit, cursor, ...filter }, call }) => {
        const request = { ...filter, ...toPageRequest({ limit, cursor }), with_details: true } as const;
        const { runs, next } = await bus.request(hooksHistory, request, call);
        const items = await Promise.all(
          runs.map(async (run) => ({
            ...run,
            ...(await findSubjectPillar(estate.store, run.subject)),
            results: run.results.map(({ stdout, ...result }) => ({
              ...result,
              message: redactHookOutput(access, result.message),
              ...(stdout !== undefined && maySeeHookOutput(access) && { stdout }),
            })),
          })),
        );
        return { body: { items, next_cursor: encodeCursor(next) } };
      },
    ),
    // The caller controls the hooks' input, so running them needs a separate permission.
    implement('POST /hooks/:event/run', async ({ principal, params: { event }, body, call }) => {
      if (body.retry !== undefined && (body.parameters !== undefined || body.dry_run)) {
        const reason = 'retry: repeats a run with its own variables, so send neither parameters nor dry_run';
        throw new ColonnadeError('unprocessable', reason, { field: 'retry' });
      }
      const request = { ...body, event, by: principal.sub };
      const advice = 'see "colonnade hooks history"';
      return {
        body: await waitForHooks(call, advice, (extendedCall) =>
          bus.request(hooksRunManually, request, extendedCall),
        ),
      };
    }),
  ];
}

/** The history of runs still helps while the store is down, so a failed read only omits the name. */
async function findSubjectPillar(store: RouteDeps['estate']['store'], subject: string) {
  const pid = /^\/pillars\/([^/]+)$/u.exec(subject)?.[1];
  if (pid === undefined) return undefined;
  const read = async () =>
    (await store.getPillar(pid)) ?? (await store.getVersionBefore(pid, Number.MAX_SAFE_INTEGER));
  const pillar = await read().catch(() => undefined);
  return pillar && { pillar: { pid, name: pillar.name, pillarenv: pillar.pillarenv } };
}

function toPageRequest(query: Parameters<typeof parsePageOptions>[0]): { limit: number; after?: string } {
  const { after, limit } = parsePageOptions(query);
  return { limit, ...(after === undefined ? {} : { after }) };
}
