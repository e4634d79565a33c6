// Random roles make random changes through every write path, and change-model.ts checks each step.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import {
  BULK_MEDIA_TYPES,
  COLLECTIONS_KEY,
  type Effects,
  ESTATE_SOURCE,
  EVENTS_STREAM,
  SECRET_MASK,
} from '@colonnade/contracts';
import type { ApiClient } from '@colonnade/embedded';
import type { EstateStore } from '@colonnade/estate-store';
import { generatedCases, isSoakTest } from '../../../test/support/generated-cases.ts';
import { fc } from '../../../test/support/property.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import {
  createSecretWatch,
  differenceOf,
  keyOf,
  type Minion,
  newlyFailing,
  type Pillar,
  type Rights,
  type State,
} from './change-model.ts';
import { type ApiWorld, plain, readStream, sendPlain } from './support.ts';

export const RIGHTS = {
  admin: { mayReveal: () => true, mayJoin: true },
  editor: { mayReveal: () => false, mayJoin: true },
  narrow: { mayReveal: (name) => name.startsWith('app_'), mayJoin: false },
  ofMinions: { mayReveal: () => false, mayJoin: false },
} satisfies Record<string, Rights>;
type Role = keyof typeof RIGHTS;

/** A running pillar-api, two of its masters, and its store, which tells the clock without a request. */
export type Stage = { world: ApiWorld; masters: readonly [string, string]; store: EstateStore };

const REASON = { 'colonnade-reason': 'Testing' };
const NOTHING = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
const SECRET = { '!secret': 'hunter2' };
const FIRST = {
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
type Name = keyof typeof FIRST;
const TEXTS = [
  'Welcome',
  SECRET,
  ...['main', 'app_db:pw', 'app_db:own'].map((to) => ({ '!secret-ref': to })),
];
export const KINDS = [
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
export type Step = {
  role: Role;
  kind: (typeof KINDS)[number] | 'deleteMinion';
  name: Name;
  pick: number;
  way: 'route' | 'force' | 'import' | 'proposal' | 'approval' | 'emergency';
};

/** The outcome that a preview predicted. A change that would write nothing has no effects. */
type Foreseen = { isAccepted: boolean; effects?: Effects | undefined };
type Planned = { effects?: Effects; digest?: string };
type Taken = { isAccepted: boolean; mayBreak: boolean; foreseen: Foreseen };

export const anyStep: fc.Arbitrary<Step> = fc.record({
  role: fc.constantFrom<Role>('admin', 'editor', 'editor', 'narrow', 'ofMinions'),
  kind: fc.constantFrom(...KINDS),
  name: fc.constantFrom(...(Object.keys(FIRST) as Name[])),
  pick: fc.nat(59),
  way: fc.constantFrom('route', 'proposal', 'force', 'import'),
});

export const step = (role: Role, kind: Step['kind'], name: Name, pick = 0): Step => ({
  role,
  kind,
  name,
  pick,
  way: 'route',
});

/** Four ways to put a password into a banner. Every run tries them, regardless of the seed. */
const BANNERS = [
  step('editor', 'copy', 'files'),
  ...[step('admin', 'write', 'banner'), step('editor', 'undo', 'banner')],
  step('narrow', 'write', 'app_motd', 3),
  ...[step('admin', 'rename', 'issue'), step('editor', 'restoreScope', 'issue', 1)],
];

/** Steps that every run includes: each kind of change as a proposal, and changes that must not run hooks. */
const DOORS = [
  ...KINDS.map((kind): Step => ({ ...step('admin', kind, 'app_motd', 2), way: 'proposal' })),
  step('ofMinions', 'renameMinion', 'main'),
  step('admin', 'deleteOwner', 'main'),
];

/** A whole secret, and the target of a reference, move to a collection whose member has them already, and back. */
const MOVES = (['issue', 'main'] as const).flatMap((name) => [
  step('admin', 'move', name, 1),
  step('admin', 'undo', name),
  step('admin', 'move', name),
]);

export async function createClients(world: ApiWorld): Promise<Record<Role, ApiClient>> {
  return {
    admin: world.admin,
    editor: await world.as(['editor']),
    narrow: await world.scoped(
      ['editor', 'secret-reader'].map((role) => ({ role, name_prefixes: ['app_'] })),
    ),
    ofMinions: await world.scoped([{ role: 'editor', tgt_types: ['minion'] }], 'remover'),
  };
}

/** @param hookRuns grows each time the deletion hooks run */
export async function checkRandomChanges(stage: Stage, hookRuns: readonly unknown[]): Promise<void> {
  const { world } = stage;
  const clients = await createClients(world);
  const run = async (steps: Step[]) => {
    const scene = await openScene(stage);
    const watchSecrets = createSecretWatch();
    let before = await scene.read();
    const first = scene.clock();
    const expected: string[] = [];
    for (const one of steps) {
      const hooksBefore = hookRuns.length;
      // Nothing records that two encryptions of a whole secret are equal, so a restore must report any other one.
      const isRestore = one.kind === 'undo' || one.kind === 'restoreScope';
      const forEffects = (state: State) => (isRestore ? withCiphertexts(stage, state) : state);
      const earlier = await forEffects(before);
      const { isAccepted, mayBreak, foreseen } = await scene.take(one, clients[one.role]);
      const after = await scene.read();
      if (!isAccepted) assert.deepEqual(after, before, 'a refused change has left a trace');
      const isDeletion = isAccepted && one.kind === 'renameMinion';
      assert.equal(hookRuns.length - hooksBefore, Number(isDeletion), 'the hooks run once for each deletion');
      watchSecrets(before, after, RIGHTS[one.role]);
      if (!mayBreak)
        assert.deepEqual(newlyFailing(before, after), [], 'a door that refuses has broken a merge');
      assert.equal(foreseen.isAccepted, isAccepted, 'the preview and the write disagree');
      if (isAccepted) assertEffects(earlier, await forEffects(after), foreseen.effects);
      const isImport = one.way === 'import' && (one.kind === 'write' || one.kind === 'copy');
      for (const subject of changedIn(before, after))
        expected.push(`${scene.clock()} ${isImport ? 'estate' : subject}`);
      before = after;
    }
    assert.deepEqual(await readEvents(world, first, await scene.end()), new Set(expected));
  };
  await fc.assert(
    fc.asyncProperty(
      fc.array(anyStep, isSoakTest ? { minLength: 20, maxLength: 30 } : { minLength: 10, maxLength: 10 }),
      run,
    ),
    {
      examples: [[[...BANNERS, ...DOORS]], [MOVES]],
      numRuns: 2 + generatedCases(20, 10),
      endOnFailure: true,
    },
  );
}

async function withCiphertexts({ store }: Stage, state: State): Promise<State> {
  const stored = await store.pickPillars({ pid: state.pillars.map(({ pid }) => pid) });
  const ciphertextOf = (pid: string) => Object(stored.find((one) => one.pid === pid)?.value).$enc?.ct_b64;
  return { ...state, pillars: state.pillars.map((one) => ({ ...one, ciphertext: ciphertextOf(one.pid) })) };
}

/** Fails unless the effects match the difference that the model predicts. */
function assertEffects(before: State, after: State, effects: Effects | undefined): void {
  const broken = effects?.broken.flatMap(({ minions }) => minions) ?? [];
  for (const key of newlyFailing(before, after))
    assert.ok(broken.includes(key), `the preview has missed ${key}`);
  for (const [key, difference] of differenceOf(before, after, SECRET_MASK)) {
    assert.ok(!broken.includes(key), `the preview says that ${key} breaks`);
    // The model merges only values.
    const rows = (effects?.changes ?? []).filter(
      ({ path, minions }) => path !== COLLECTIONS_KEY && minions.includes(key),
    );
    assert.deepEqual(Object.fromEntries(rows.map((row) => [row.path, row.after])), difference);
  }
}

/**
 * Returns the changes that events must announce: the pid of each changed pillar, and `minion` if any minion changed.
 */
function changedIn(before: State, after: State): string[] {
  const versionsOf = ({ pillars, minions }: State) =>
    new Set([
      ...pillars.map(({ pid, clock }) => `${pid} ${clock}`),
      ...minions.map((minion) => `minion ${keyOf(minion)} ${minion.clock}`),
    ]);
  return [...versionsOf(before).symmetricDifference(versionsOf(after))].map((one) => one.replace(/ .*/u, ''));
}

/** Returns the clock and subject of each estate event between two clocks, except proposal events. */
function readEvents({ bus }: ApiWorld, first: number, end: number): Promise<Set<string>> {
  return waitFor('the last event', async () => {
    const events = (await readStream(bus, EVENTS_STREAM))
      .map(({ data }) => JSON.parse(String(data)))
      .filter(({ source, clock }) => source === ESTATE_SOURCE && Number(clock) > first);
    if (!events.some(({ clock }) => Number(clock) === end)) return undefined;
    const own = events.filter(({ clock, type }) => Number(clock) < end && !type.includes('.proposal.'));
    return new Set(own.map(({ clock, type, data }) => `${clock} ${data.pid ?? type.split('.')[1]}`));
  });
}

/**
 * Creates two collections with two minions and the initial pillars, plus a third minion with its own pillar.
 * @param guard if given, protects the second collection. `approver` is a client of the user `lead`
 */
export async function openScene(
  { world: { admin }, masters, store }: Stage,
  guard?: { approver: ApiClient; trusted: string[] },
) {
  const ask = async (method: string, url: string, body?: object, headers?: Record<string, string>) => {
    const answer = await sendPlain(admin, method, url, body, headers);
    assert.ok(answer.status < 300, JSON.stringify(plain(answer)));
    return plain(answer);
  };
  const prefix = randomUUID().slice(0, 8);
  const ids = [`${prefix}-a`, `${prefix}-b`] as const;
  const inCollection = (id: string) => ({ tgt_type: 'collection', collection_id: id });
  for (const id of ids) await ask('POST', '/collections', { id, name: id });
  for (const [i, id] of ids.entries())
    await ask(
      'PUT',
      `/masters/${masters[0]}/minions/${id}`,
      { collections: ids.slice(0, i + 1) },
      { 'if-none-match': '*' },
    );
  const owner = `${randomUUID().slice(0, 8)}-owner`;
  const ownerUrl = `/masters/${masters[0]}/minions/${owner}`;
  await ask('PUT', ownerUrl, { collections: [] }, { 'if-none-match': '*' });
  await ask('POST', '/pillars', {
    tgt_type: 'minion',
    master: masters[0],
    minion_id: owner,
    name: 'own',
    value: 1,
  });
  const versions = new Map<string, Pillar[]>();
  for (const [name, content] of Object.entries(FIRST))
    versions.set(name, [
      (await ask('POST', '/pillars', { ...inCollection(ids[0]), name, ...content })) as Pillar,
    ]);
  if (guard !== undefined)
    await ask(
      'PUT',
      `/protections/${ids[1]}`,
      { collection: ids[1], approvers: ['lead'], trusted: guard.trusted },
      { 'if-none-match': '*' },
    );
  const firsts = [...versions.values()].flat();
  const scopes = ids.map((id) => String(firsts[0]?.pillarenv).replace(ids[0], id));
  const clocks = new Set<number>();
  let state: State;

  async function read(): Promise<State> {
    const pillars = (await ask('POST', '/pillars/search', { scopes })).items as Pillar[];
    for (const known of versions.values()) {
      const now = pillars.find(({ pid }) => pid === known[0]?.pid);
      if (now !== undefined && now.clock !== known.at(-1)?.clock) known.push(now);
    }
    clocks.add(Math.max(...[...versions.values()].flat().map(({ clock }) => clock)));
    const listed = (await ask('GET', `/minions?search=${prefix}`)).items as Minion[];
    // Leave out each minion's state, which changes without a write. The clock changes with any of its other fields.
    state = {
      pillars,
      minions: listed.map(({ master, id, collections, clock }) => ({ master, id, collections, clock })),
    };
    return state;
  }

  /** A restore preview, used to read the current ETag. The unknown pid means that it can never be refused. */
  const anyRestore = { pillarenv: scopes[1], at: firsts[0]?.clock, dry_run: true, pids: [randomUUID()] };
  const readClock = async () => (await store.snapshot(NOTHING)).clock.tick;
  let clock = await readClock();
  /** Makes one final write and returns its clock. */
  const end = async () => Number((await ask('POST', '/collections', { name: `${prefix}-end` })).clock);

  /** Every stored record and event advances the clock, so a rejected change must leave it untouched. */
  async function withoutTrace<T extends { isAccepted: boolean }>(attempt: () => Promise<T>): Promise<T> {
    const result = await attempt();
    const earlier = clock;
    clock = await readClock();
    if (!result.isAccepted) assert.equal(clock, earlier, 'a refused change has moved the clock');
    return result;
  }

  async function take({ kind, name, pick, way }: Step, client: ApiClient): Promise<Taken> {
    const choose = <T>(options: readonly T[]) => options[pick % options.length] as T;
    const known = versions.get(name) ?? [];
    const last = known.at(-1) as Pillar;
    const url = `/pillars/${last.pid}`;
    const minion = choose(state.minions);
    const minionUrl = `/masters/${minion.master}/minions/${minion.id}`;
    const isOfMinion = kind === 'deleteMinion' || KINDS.indexOf(kind) >= KINDS.indexOf('join');
    const isForced = way === 'force' && !isOfMinion;
    const attempt = (method: string, to: string, body?: object, headers?: Record<string, string>) =>
      withoutTrace(async () => {
        const answer = await sendPlain(client, method, to, body, { ...REASON, ...headers });
        assert.ok(answer.status < 500, JSON.stringify(plain(answer)));
        return { isAccepted: answer.status < 300, id: answer.status === 202 && plain(answer).id };
      });
    /** A proposal serves as the preview. Then it is either applied, or closed in favor of a direct write. */
    const send = async (
      method: string,
      to: string,
      body?: object,
      headers: Record<string, string> = { 'if-match': '*' },
    ): Promise<Taken> => {
      const query = isForced ? '?force=true' : '';
      const { id, ...foreseen } = await attempt(
        method,
        `${to}${query ? `${query}&` : '?'}propose=true`,
        body,
        headers,
      );
      const { effects, digest } = (id ? await ask('GET', `/proposals/${id}/effects`) : {}) as Planned;
      const isApplied = id && (way === 'proposal' || way === 'approval');
      if (id && way === 'approval' && guard !== undefined) {
        await sendPlain(guard.approver, 'POST', `/proposals/${id}/approve`, { digest });
        clock = await readClock();
      }
      if (id && !isApplied)
        clock = Number((await ask('POST', `/proposals/${id}/close`, undefined, REASON)).clock);
      const { isAccepted } = isApplied
        ? await attempt('POST', `/proposals/${id}/apply`)
        : await attempt(method, to + (way === 'emergency' ? '?emergency=true' : query), body, headers);
      return { isAccepted, mayBreak: isForced || isOfMinion, foreseen: { ...foreseen, effects } };
    };
    const write = async (outline: unknown): Promise<Taken> => {
      // An import would create a second pillar with the name of a deleted one.
      if (way !== 'import' || !state.pillars.some(({ pid }) => pid === last.pid))
        return await send('PUT', `${url}/outline`, { outline });
      const record = { kind: 'pillar', ...inCollection(last.tgt_id), name: last.name, outline };
      const foreseen = await importRecord(client, record, '&dry_run=true&effects=true');
      const { isAccepted } = await withoutTrace(() => importRecord(client, record));
      return { isAccepted, mayBreak: true, foreseen };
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
          { tick: choose(known).clock },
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
        const { etag } = await ask('POST', '/scopes/restore', { ...anyRestore, ...body });
        return await send('POST', '/scopes/restore', body, { 'if-match': String(etag) });
      }
      case 'join':
        return await send('PUT', minionUrl, { collections: choose([[], [ids[0]], [ids[1]], ids, [ids[0]]]) });
      case 'moveMinion':
        return await send('POST', `${minionUrl}/move`, {
          master: masters.find((one) => one !== minion.master),
        });
      case 'renameMinion':
        return await send('POST', `${minionUrl}/move`, { id: `${minion.id}x` });
      case 'deleteMinion':
        return await send('DELETE', minionUrl);
      case 'deleteOwner':
        return await send('DELETE', ownerUrl);
    }
  }
  return { guarded: ids[1], read, clock: () => clock, take, end };
}

async function importRecord(client: ApiClient, record: object, query = ''): Promise<Foreseen> {
  const body = new Blob([`${JSON.stringify(record)}\n`]).stream();
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };
  return await client.stream('POST', `/import?replace_secrets=true${query}`, { body, headers }).then(
    async (answer) => {
      const { acceptable, effects } = (await answer.json()) as { acceptable: boolean; effects?: Effects };
      return { isAccepted: acceptable, effects };
    },
    (error) => {
      assert.ok(!error.retryable && error.code !== 'internal', error);
      return { isAccepted: false };
    },
  );
}
