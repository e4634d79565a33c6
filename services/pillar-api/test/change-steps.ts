// Random roles make random changes through every write path, and change-model.ts checks each step.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import {
  BULK_MEDIA_TYPES,
  COLLECTIONS_PILLAR_PATH,
  type Effects,
  ESTATE_EVENT_SOURCE,
  EVENTS_STREAM,
  SECRET_MASK,
} from '@colonnade/contracts';
import type { ApiClient } from '@colonnade/embedded';
import type { EstateStore } from '@colonnade/estate-store';
import { getCaseCount, isSoakTest } from '@colonnade/test-support/generated-cases';
import {
  type ApiWorld,
  readStream,
  sendPlain,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { fc } from '@colonnade/test-support/property';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  type ChangeModelMinion,
  type ChangeModelPillar,
  type ChangeModelState,
  createSecretLeakCheck,
  diffMergedPillars,
  findNewlyFailing,
  getMinionKey,
  type RoleRights,
} from './change-model.ts';

export const RIGHTS_BY_ROLE = {
  admin: { canReveal: () => true, canJoin: true },
  editor: { canReveal: () => false, canJoin: true },
  narrow: { canReveal: (name) => name.startsWith('app_'), canJoin: false },
  ofMinions: { canReveal: () => false, canJoin: false },
} satisfies Record<string, RoleRights>;
type Role = keyof typeof RIGHTS_BY_ROLE;

/** A running pillar-api, two of its masters, and its store, which tells the clock without a request. */
export type ChangeTestContext = { world: ApiWorld; masters: readonly [string, string]; store: EstateStore };

const REASON = { 'colonnade-reason': 'Testing' };
const EMPTY_QUERY = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
const SECRET = { '!secret': 'hunter2' };
const INITIAL_PILLARS = {
  main: { value: 'hunter2', is_secret: true },
  issue: { value: 'hunter2', is_secret: true },
  files: {
    outline: [
      { path: '/etc/db.pw', text: SECRET },
      { path: '/etc/motd', text: 'Welcome' },
    ],
  },
  banner: { outline: { text: { '!secret-ref': 'main' } } },
  app_db: { outline: { pw: { '!secret-ref': 'main' }, own: SECRET } },
  app_motd: { outline: { text: 'Welcome' } },
};
type PillarName = keyof typeof INITIAL_PILLARS;
const TEXTS = [
  'Welcome',
  SECRET,
  ...['main', 'app_db:pw', 'app_db:own'].map((target) => ({ '!secret-ref': target })),
];
export const CHANGE_KINDS = [
  'write',
  'copy',
  'undo',
  'rename',
  'move',
  'delete',
  'restoreScope',
  'join',
  'moveMinion',
  'renameMinion',
  'deleteOwner',
] as const;

/**
 * One random change. `pick` selects the value, version or location to use. The kind `deleteOwner` deletes a minion that
 * has its own pillar, which only the store rejects. `deleteMinion` is never generated, because later steps need a
 * minion.
 */
export type ChangeStep = {
  role: Role;
  kind: (typeof CHANGE_KINDS)[number] | 'deleteMinion';
  name: PillarName;
  pick: number;
  way: 'route' | 'force' | 'import' | 'proposal' | 'approval' | 'emergency';
};

/** The outcome that a preview predicted. A change that would write nothing has no effects. */
type Prediction = { isAccepted: boolean; effects?: Effects | undefined };
type ProposalPlan = { effects?: Effects; digest?: string };
type StepResult = { isAccepted: boolean; canBreak: boolean; prediction: Prediction };

export const arbitraryStep: fc.Arbitrary<ChangeStep> = fc.record({
  role: fc.constantFrom<Role>('admin', 'editor', 'editor', 'narrow', 'ofMinions'),
  kind: fc.constantFrom(...CHANGE_KINDS),
  name: fc.constantFrom(...(Object.keys(INITIAL_PILLARS) as PillarName[])),
  pick: fc.nat(59),
  way: fc.constantFrom('route', 'proposal', 'force', 'import'),
});

export const buildStep = (role: Role, kind: ChangeStep['kind'], name: PillarName, pick = 0): ChangeStep => ({
  role,
  kind,
  name,
  pick,
  way: 'route',
});

/** Four ways to put a password into a banner. Every run tries them, regardless of the seed. */
const BANNER_LEAK_STEPS = [
  buildStep('editor', 'copy', 'files'),
  buildStep('admin', 'write', 'banner'),
  buildStep('editor', 'undo', 'banner'),
  buildStep('narrow', 'write', 'app_motd', 3),
  buildStep('admin', 'rename', 'issue'),
  buildStep('editor', 'restoreScope', 'issue', 1),
];

/** Steps that every run includes: each kind of change as a proposal, and changes that must not run hooks. */
const ENTRY_POINT_STEPS = [
  ...CHANGE_KINDS.map(
    (kind): ChangeStep => ({ ...buildStep('admin', kind, 'app_motd', 2), way: 'proposal' }),
  ),
  buildStep('ofMinions', 'renameMinion', 'main'),
  buildStep('admin', 'deleteOwner', 'main'),
];

/** A whole secret, and the target of a reference, move to a collection whose member has them already, and back. */
const MOVE_STEPS = (['issue', 'main'] as const).flatMap((name) => [
  buildStep('admin', 'move', name, 1),
  buildStep('admin', 'undo', name),
  buildStep('admin', 'move', name),
]);

export async function createClients(world: ApiWorld): Promise<Record<Role, ApiClient>> {
  return {
    admin: world.admin,
    editor: await world.createClient(['editor']),
    narrow: await world.createScopedClient(
      ['editor', 'secret-reader'].map((role) => ({ role, name_prefixes: ['app_'] })),
    ),
    ofMinions: await world.createScopedClient([{ role: 'editor', tgt_types: ['minion'] }], 'remover'),
  };
}

/** @param hookRuns grows each time the deletion hooks run */
export async function checkRandomChanges(
  context: ChangeTestContext,
  hookRuns: readonly unknown[],
): Promise<void> {
  const { world } = context;
  const clients = await createClients(world);
  const run = async (steps: ChangeStep[]) => {
    const scenario = await createScenario(context);
    const assertNoLeaks = createSecretLeakCheck();
    let before = await scenario.read();
    const startClock = scenario.clock();
    const expected: string[] = [];
    for (const step of steps) {
      const hooksBefore = hookRuns.length;
      // Nothing records that two encryptions of a whole secret are equal, so a restore must report any other one.
      const isRestore = step.kind === 'undo' || step.kind === 'restoreScope';
      const toComparableState = (state: ChangeModelState) =>
        isRestore ? withCiphertexts(context, state) : state;
      const comparableBefore = await toComparableState(before);
      const { isAccepted, canBreak, prediction } = await scenario.runStep(step, clients[step.role]);
      const after = await scenario.read();
      if (!isAccepted) assert.deepEqual(after, before, 'a refused change has left a trace');
      const isDeletion = isAccepted && step.kind === 'renameMinion';
      assert.equal(hookRuns.length - hooksBefore, Number(isDeletion), 'the hooks run once for each deletion');
      assertNoLeaks(before, after, RIGHTS_BY_ROLE[step.role]);
      if (!canBreak)
        assert.deepEqual(findNewlyFailing(before, after), [], 'a door that refuses has broken a merge');
      assert.equal(prediction.isAccepted, isAccepted, 'the preview and the write disagree');
      if (isAccepted) assertEffects(comparableBefore, await toComparableState(after), prediction.effects);
      const isImport = step.way === 'import' && (step.kind === 'write' || step.kind === 'copy');
      for (const subject of listChangedSubjects(before, after))
        expected.push(`${scenario.clock()} ${isImport ? 'estate' : subject}`);
      before = after;
    }
    assert.deepEqual(await readEvents(world, startClock, await scenario.end()), new Set(expected));
  };
  await fc.assert(
    fc.asyncProperty(
      fc.array(
        arbitraryStep,
        isSoakTest ? { minLength: 20, maxLength: 30 } : { minLength: 10, maxLength: 10 },
      ),
      run,
    ),
    {
      examples: [[[...BANNER_LEAK_STEPS, ...ENTRY_POINT_STEPS]], [MOVE_STEPS]],
      numRuns: 2 + getCaseCount(20, 3),
      endOnFailure: true,
    },
  );
}

async function withCiphertexts(
  { store }: ChangeTestContext,
  state: ChangeModelState,
): Promise<ChangeModelState> {
  const stored = await store.pickPillars({ pid: state.pillars.map(({ pid }) => pid) });
  const getCiphertext = (pid: string) =>
    Object(stored.find((pillar) => pillar.pid === pid)?.value).$enc?.ct_b64;
  return {
    ...state,
    pillars: state.pillars.map((pillar) => ({ ...pillar, ciphertext: getCiphertext(pillar.pid) })),
  };
}

/** Fails unless the effects match the difference that the model predicts. */
function assertEffects(
  before: ChangeModelState,
  after: ChangeModelState,
  effects: Effects | undefined,
): void {
  const broken = effects?.broken.flatMap(({ minions }) => minions) ?? [];
  for (const key of findNewlyFailing(before, after))
    assert.ok(broken.includes(key), `the preview has missed ${key}`);
  for (const [key, difference] of diffMergedPillars(before, after, SECRET_MASK)) {
    assert.ok(!broken.includes(key), `the preview says that ${key} breaks`);
    // The model merges only values.
    const rows = (effects?.changes ?? []).filter(
      ({ path, minions }) => path !== COLLECTIONS_PILLAR_PATH && minions.includes(key),
    );
    assert.deepEqual(Object.fromEntries(rows.map((row) => [row.path, row.after])), difference);
  }
}

/**
 * Returns the changes that events must announce: the pid of each changed pillar, and `minion` if any minion changed.
 */
function listChangedSubjects(before: ChangeModelState, after: ChangeModelState): string[] {
  const collectVersions = ({ pillars, minions }: ChangeModelState) =>
    new Set([
      ...pillars.map(({ pid, clock }) => `${pid} ${clock}`),
      ...minions.map((minion) => `minion ${getMinionKey(minion)} ${minion.clock}`),
    ]);
  return [...collectVersions(before).symmetricDifference(collectVersions(after))].map((version) =>
    version.replace(/ .*/u, ''),
  );
}

/** Returns the clock and subject of each estate event between two clocks, except proposal events. */
function readEvents({ bus }: ApiWorld, startClock: number, endClock: number): Promise<Set<string>> {
  return waitFor('the last event', async () => {
    const events = (await readStream(bus, EVENTS_STREAM))
      .map(({ data }) => JSON.parse(String(data)))
      .filter(({ source, clock }) => source === ESTATE_EVENT_SOURCE && Number(clock) > startClock);
    if (!events.some(({ clock }) => Number(clock) === endClock)) return undefined;
    const changeEvents = events.filter(
      ({ clock, type }) => Number(clock) < endClock && !type.includes('.proposal.'),
    );
    return new Set(changeEvents.map(({ clock, type, data }) => `${clock} ${data.pid ?? type.split('.')[1]}`));
  });
}

/**
 * Creates two collections with two minions and the initial pillars, plus a third minion with its own pillar.
 * @param protection if given, protects the second collection. `approver` is a client of the user `lead`
 */
export async function createScenario(
  { world: { admin }, masters, store }: ChangeTestContext,
  protection?: { approver: ApiClient; trusted: string[] },
) {
  const sendOk = async (method: string, url: string, body?: object, headers?: Record<string, string>) => {
    const response = await sendPlain(admin, method, url, body, headers);
    assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
    return toPlainBody(response);
  };
  const prefix = randomUUID().slice(0, 8);
  const ids = [`${prefix}-a`, `${prefix}-b`] as const;
  const inCollection = (id: string) => ({ tgt_type: 'collection', collection_id: id });
  for (const id of ids) await sendOk('POST', '/collections', { id, name: id });
  for (const [i, id] of ids.entries())
    await sendOk(
      'PUT',
      `/masters/${masters[0]}/minions/${id}`,
      { collections: ids.slice(0, i + 1) },
      { 'if-none-match': '*' },
    );
  const owner = `${randomUUID().slice(0, 8)}-owner`;
  const ownerUrl = `/masters/${masters[0]}/minions/${owner}`;
  await sendOk('PUT', ownerUrl, { collections: [] }, { 'if-none-match': '*' });
  await sendOk('POST', '/pillars', {
    tgt_type: 'minion',
    master: masters[0],
    minion_id: owner,
    name: 'own',
    value: 1,
  });
  const versions = new Map<string, ChangeModelPillar[]>();
  for (const [name, content] of Object.entries(INITIAL_PILLARS))
    versions.set(name, [
      (await sendOk('POST', '/pillars', { ...inCollection(ids[0]), name, ...content })) as ChangeModelPillar,
    ]);
  if (protection !== undefined)
    await sendOk(
      'PUT',
      `/protections/${ids[1]}`,
      { collection: ids[1], approvers: ['lead'], trusted: protection.trusted },
      { 'if-none-match': '*' },
    );
  const initialPillars = [...versions.values()].flat();
  const scopes = ids.map((id) => String(initialPillars[0]?.pillarenv).replace(ids[0], id));
  const clocks = new Set<number>();
  let state: ChangeModelState;

  async function read(): Promise<ChangeModelState> {
    const pillars = (await sendOk('POST', '/pillars/search', { scopes })).items as ChangeModelPillar[];
    for (const history of versions.values()) {
      const current = pillars.find(({ pid }) => pid === history[0]?.pid);
      if (current !== undefined && current.clock !== history.at(-1)?.clock) history.push(current);
    }
    clocks.add(Math.max(...[...versions.values()].flat().map(({ clock }) => clock)));
    const minions = (await sendOk('GET', `/minions?search=${prefix}`)).items as ChangeModelMinion[];
    // Leave out each minion's state, which changes without a write. The clock changes with any of its other fields.
    state = {
      pillars,
      minions: minions.map(({ master, id, collections, clock }) => ({ master, id, collections, clock })),
    };
    return state;
  }

  /** A restore preview, used to read the current ETag. The unknown pid means that it can never be refused. */
  const anyRestore = {
    pillarenv: scopes[1],
    at: initialPillars[0]?.clock,
    dry_run: true,
    pids: [randomUUID()],
  };
  const readClock = async () => (await store.snapshot(EMPTY_QUERY)).clock.tick;
  let clock = await readClock();
  /** Makes one final write and returns its clock. */
  const end = async () => Number((await sendOk('POST', '/collections', { name: `${prefix}-end` })).clock);

  /** Every stored record and event advances the clock, so a rejected change must leave it untouched. */
  async function runWithClockCheck<T extends { isAccepted: boolean }>(attempt: () => Promise<T>): Promise<T> {
    const result = await attempt();
    const previousClock = clock;
    clock = await readClock();
    if (!result.isAccepted) assert.equal(clock, previousClock, 'a refused change has moved the clock');
    return result;
  }

  async function runStep({ kind, name, pick, way }: ChangeStep, client: ApiClient): Promise<StepResult> {
    const choose = <T>(options: readonly T[]) => options[pick % options.length] as T;
    const history = versions.get(name) ?? [];
    const last = history.at(-1) as ChangeModelPillar;
    const url = `/pillars/${last.pid}`;
    const minion = choose(state.minions);
    const minionUrl = `/masters/${minion.master}/minions/${minion.id}`;
    const isMinionChange =
      kind === 'deleteMinion' || CHANGE_KINDS.indexOf(kind) >= CHANGE_KINDS.indexOf('join');
    const isForced = way === 'force' && !isMinionChange;
    const attempt = (method: string, path: string, body?: object, headers?: Record<string, string>) =>
      runWithClockCheck(async () => {
        const response = await sendPlain(client, method, path, body, { ...REASON, ...headers });
        assert.ok(response.status < 500, JSON.stringify(toPlainBody(response)));
        return { isAccepted: response.status < 300, id: response.status === 202 && toPlainBody(response).id };
      });
    /** A proposal serves as the preview. Then it is either applied, or closed in favor of a direct write. */
    const send = async (
      method: string,
      path: string,
      body?: object,
      headers: Record<string, string> = { 'if-match': '*' },
    ): Promise<StepResult> => {
      const query = isForced ? '?force=true' : '';
      const { id, ...prediction } = await attempt(
        method,
        `${path}${query ? `${query}&` : '?'}propose=true`,
        body,
        headers,
      );
      const { effects, digest } = (id ? await sendOk('GET', `/proposals/${id}/effects`) : {}) as ProposalPlan;
      const isApplied = id && (way === 'proposal' || way === 'approval');
      if (id && way === 'approval' && protection !== undefined) {
        await sendPlain(protection.approver, 'POST', `/proposals/${id}/approve`, { digest });
        clock = await readClock();
      }
      if (id && !isApplied)
        clock = Number((await sendOk('POST', `/proposals/${id}/close`, undefined, REASON)).clock);
      const { isAccepted } = isApplied
        ? await attempt('POST', `/proposals/${id}/apply`)
        : await attempt(method, path + (way === 'emergency' ? '?emergency=true' : query), body, headers);
      return { isAccepted, canBreak: isForced || isMinionChange, prediction: { ...prediction, effects } };
    };
    const write = async (outline: unknown): Promise<StepResult> => {
      // An import would create a second pillar with the name of a deleted one.
      if (way !== 'import' || !state.pillars.some(({ pid }) => pid === last.pid))
        return await send('PUT', `${url}/outline`, { outline });
      const record = { kind: 'pillar', ...inCollection(last.tgt_id), name: last.name, outline };
      const prediction = await importRecord(client, record, '&dry_run=true&effects=true');
      const { isAccepted } = await runWithClockCheck(() => importRecord(client, record));
      return { isAccepted, canBreak: true, prediction };
    };
    switch (kind) {
      case 'write':
        return await write(name === 'app_db' ? { own: choose(TEXTS.slice(0, 3)) } : { text: choose(TEXTS) });
      case 'copy': {
        const [first, second] = Array.isArray(last.outline) ? last.outline : [];
        const fields = Object(last.outline);
        return await write(
          first ? [first, { ...second, text: first.text }] : { motd: fields.own ?? fields.text ?? 1 },
        );
      }
      case 'undo': {
        const exists = state.pillars.some(({ pid }) => pid === last.pid);
        return await send(
          'POST',
          `${url}/restore`,
          { tick: choose(history).clock },
          exists ? undefined : { 'if-none-match': '*' },
        );
      }
      case 'rename':
        return await send('POST', `${url}/rename`, { name: last.name === name ? `${name}_2` : name });
      case 'move':
        return await send('POST', `${url}/move`, inCollection(choose(ids)));
      case 'delete':
        return await send('DELETE', url);
      case 'restoreScope': {
        const body = {
          pillarenv: last.pillarenv,
          at: [...clocks].at(-Math.min(clocks.size, 1 + (pick % 4))),
        };
        const { etag } = await sendOk('POST', '/scopes/restore', { ...anyRestore, ...body });
        return await send('POST', '/scopes/restore', body, { 'if-match': String(etag) });
      }
      case 'join':
        return await send('PUT', minionUrl, { collections: choose([[], [ids[0]], [ids[1]], ids, [ids[0]]]) });
      case 'moveMinion':
        return await send('POST', `${minionUrl}/move`, {
          master: masters.find((master) => master !== minion.master),
        });
      case 'renameMinion':
        return await send('POST', `${minionUrl}/move`, { id: `${minion.id}x` });
      case 'deleteMinion':
        return await send('DELETE', minionUrl);
      case 'deleteOwner':
        return await send('DELETE', ownerUrl);
    }
  }
  return { protectedCollection: ids[1], read, clock: () => clock, runStep, end };
}

async function importRecord(client: ApiClient, record: object, query = ''): Promise<Prediction> {
  const body = new Blob([`${JSON.stringify(record)}\n`]).stream();
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };
  return await client.stream('POST', `/import?replace_secrets=true${query}`, { body, headers }).then(
    async (response) => {
      const { acceptable, effects } = (await response.json()) as { acceptable: boolean; effects?: Effects };
      return { isAccepted: acceptable, effects };
    },
    (error) => {
      assert.ok(!error.retryable && error.code !== 'internal', error);
      return { isAccepted: false };
    },
  );
}
