// Takes one step on the real services and, if they accept it, in the model.
import assert from 'node:assert/strict';
import { copyEstate, type Estate } from './estate.ts';
import type { Request, Response } from './http.ts';
import { MODEL_OPERATIONS } from './operations/index.ts';
import type { Evidence, Performer } from './operations/operation.ts';
import { need, type Run, type Step, type StoredPillar } from './run.ts';

export type StepResult = Evidence & {
  step: Step;
  response: Response;
  isAccepted: boolean;
  /** The step that is responsible for the change: for an applied proposal, the one that proposed it. */
  cause: Step;
  before: Estate;
  after: Estate;
  /** The estate if the step had been accepted. */
  intended: Estate;
  /** The store's state just before the write. */
  previous: { tick: number; stored: Run['stored']; uses: Run['uses']; deletionHookRuns: number };
};

const EMPTY_QUERY = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
const TARGET_TYPES = ['root', 'collection', 'minion', 'task'] as const;
const QUERIES = { force: { force: 'true' }, emergency: { emergency: 'true' }, propose: { propose: 'true' } };

/** @throws Inapplicable */
export function predict(run: Run, { kind, args, n }: Pick<Step, 'kind' | 'args' | 'n'>): Estate {
  const { change } = need(MODEL_OPERATIONS[kind]);
  if (change === undefined) return run.estate;
  const estate = copyEstate(run.estate);
  change(estate, args, { run, n });
  return estate;
}

/** @throws Inapplicable, before anything is written */
export async function executeStep(run: Run, step: Step): Promise<StepResult> {
  const { world, estate: before } = run;
  const operation = need(MODEL_OPERATIONS[step.kind]);
  const after = predict(run, step);
  const evidence: Evidence = { reports: [] };
  const previous = {
    tick: run.clock.tick,
    stored: run.stored,
    uses: new Map(run.uses),
    deletionHookRuns: world.seen.deletionHookRuns,
  };

  async function read(request: Request, user = step.user): Promise<Response> {
    const response = await world.send(user, request);
    assert.ok(response.status < 500, `${request.route} failed: ${JSON.stringify(response.body)}`);
    return response;
  }
  const writeWith = (request: Request, query = {}) =>
    read({ ...request, query: { ...request.query, ...query } });

  async function review(id: string): Promise<void> {
    for (const user of new Set([step.user, 'lead', step.n % 2 ? 'web-lead' : 'db-lead'] as const)) {
      const { status, body } = await read({ route: 'GET /proposals/:id/effects', params: { id } }, user);
      if (status === 200) evidence.reports.push({ user, source: 'the proposal', body, before, after });
    }
  }

  const write: Performer['write'] = async (request) => {
    assert.ok(operation.routes.includes(request.route), `${step.kind} must list ${request.route}`);
    if (step.way === 'direct') return await read(request);
    if (step.way !== 'preview') return await writeWith(request, QUERIES[step.way]);
    const preview = await writeWith(request, QUERIES.propose);
    if (preview.status === 202) {
      await review(preview.body.id);
      await read({ route: 'POST /proposals/:id/close', params: { id: preview.body.id } });
      previous.tick = (await world.store.snapshot(EMPTY_QUERY)).clock.tick;
    } else if (preview.status < 300) return preview;
    const response = await read(request);
    if (Object.keys(before.protections).length === 0)
      assert.equal(
        response.status < 300,
        preview.status < 300,
        `the proposal and the write disagree: ${preview.body.detail ?? response.body.detail}`,
      );
    return response;
  };

  const response = await operation.perform(step.args, { run, step, after, evidence, read, write });
  const isAccepted = response.status < 300;
  if (response.status === 202 && response.body.state === 'open') {
    run.proposals.set(step.n, { id: response.body.id, step, before, after, approvals: new Map() });
    await review(response.body.id);
  } else if (isAccepted) run.estate = after;
  const cause = evidence.applied?.step ?? step;
  if (cause.kind === 'moveMinion') doubtArrivals(run, before);
  forgetDeparted(run);
  await readStore(run, step.n);
  return {
    ...evidence,
    step,
    cause,
    response,
    isAccepted,
    before,
    after: run.estate,
    intended: after,
    previous,
  };
}

/** A moved minion leaves its record behind, so it may use anything. */
function doubtArrivals({ estate, uses, doubted }: Run, before: Estate): void {
  for (const key of Object.keys(estate.minions).filter((key) => !(key in before.minions))) {
    doubted.push(key);
    uses.set(key, { lookups: [], isComplete: false });
  }
}

/** A record of use ends with its minion's name, but a doubt about that name stays. */
function forgetDeparted({ estate, uses, doubted }: Run): void {
  for (const key of uses.keys()) {
    if (key in estate.minions) continue;
    if (doubted.includes(key)) uses.set(key, { lookups: [], isComplete: false });
    else uses.delete(key);
  }
}

/** Notes the IDs and versions that the server chose. The model takes no value from the store. */
async function readStore(run: Run, n: number): Promise<void> {
  const { store } = run.world;
  const { clock } = await store.snapshot(EMPTY_QUERY);
  if (clock.tick === run.clock.tick) return;
  run.clock = clock;
  const { rows } = await store.listPillars({ tgtTypes: TARGET_TYPES }, { after: undefined, limit: 200 });
  const stored = new Map<string, StoredPillar>();
  for (const { pid, tick, pillarenv, name } of rows) {
    const address = `${toScope(run, pillarenv)} ${name}`;
    stored.set(address, { pid, tick, pillarenv });
    const pillar = run.estate.pillars[address];
    if (pillar !== undefined && run.stored.get(address)?.tick !== tick)
      run.versions.push({ pid, tick, pillarenv, n, pillar });
  }
  run.stored = stored;
  run.snapshots.set(n, { tick: clock.tick, estate: run.estate, stored });
}

export function toScope({ taskIds }: Run, pillarenv: string): string {
  const [kind, id = '', , master] = pillarenv.split(/[:;]/u);
  if (kind === 'collection') return `collection ${id}`;
  if (kind === 'minion_id') return `minion ${master}/${id}`;
  if (kind === 'task') return `task ${[...taskIds].find(([, taskId]) => taskId === id)?.[0]}`;
  return kind === 'base' ? kind : `env ${kind}`;
}
