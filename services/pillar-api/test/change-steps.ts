// Random roles make random changes through random doors. change-model.ts judges each step.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { BULK_MEDIA_TYPES } from '@colonnade/contracts';
import type { ApiClient } from '@colonnade/embedded';
import { generatedCases } from '../../../test/support/generated-cases.ts';
import { fc } from '../../../test/support/property.ts';
import {
  createSecretWatch,
  type Minion,
  newlyFailing,
  type Pillar,
  type Rights,
  type State,
} from './change-model.ts';
import { type ApiWorld, plain, sendPlain } from './support.ts';

const RIGHTS = {
  admin: { mayReveal: () => true, mayJoin: true },
  editor: { mayReveal: () => false, mayJoin: true },
  narrow: { mayReveal: (name) => name.startsWith('app_'), mayJoin: false },
  ofMinions: { mayReveal: () => false, mayJoin: false },
} satisfies Record<string, Rights>;
type Role = keyof typeof RIGHTS;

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
const KINDS = [
  'write',
  'copy',
  'undo',
  'rename',
  'move',
  'delete',
  'restoreScope',
  'join',
  'moveMinion',
] as const;

/** `pick` chooses among the values, versions or places that the kind offers. */
type Step = {
  role: Role;
  kind: (typeof KINDS)[number];
  name: Name;
  pick: number;
  way: 'route' | 'force' | 'import';
};

const anyStep: fc.Arbitrary<Step> = fc.record({
  role: fc.constantFrom<Role>('admin', 'editor', 'editor', 'narrow', 'ofMinions'),
  kind: fc.constantFrom(...KINDS),
  name: fc.constantFrom(...(Object.keys(FIRST) as Name[])),
  pick: fc.nat(59),
  way: fc.constantFrom('route', 'route', 'force', 'import'),
});

const step = (role: Role, kind: Step['kind'], name: Name, pick = 0): Step => ({
  role,
  kind,
  name,
  pick,
  way: 'route',
});

/** Four ways to put a password into a banner. Every run tries them, whatever its seed. */
const BANNERS = [
  step('editor', 'copy', 'files'),
  ...[step('admin', 'write', 'banner'), step('editor', 'undo', 'banner')],
  step('narrow', 'write', 'app_motd', 3),
  ...[step('admin', 'rename', 'issue'), step('editor', 'restoreScope', 'issue', 1)],
];

/** @param masters two that exist */
export async function checkRandomChanges(world: ApiWorld, masters: readonly [string, string]): Promise<void> {
  const clients: Record<Role, ApiClient> = {
    admin: world.admin,
    editor: await world.as(['editor']),
    narrow: await world.scoped(
      ['editor', 'secret-reader'].map((role) => ({ role, name_prefixes: ['app_'] })),
    ),
    ofMinions: await world.scoped([{ role: 'editor', tgt_types: ['minion'] }]),
  };
  const run = async (steps: Step[]) => {
    const scene = await openScene(world.admin, masters);
    const watchSecrets = createSecretWatch();
    let before = await scene.read();
    for (const one of steps) {
      const { isAccepted, mayBreak, foreseen } = await scene.take(one, clients[one.role]);
      const after = await scene.read();
      const failing = newlyFailing(before, after);
      if (!isAccepted) assert.deepEqual(after, before, 'a refused change has left a trace');
      watchSecrets(before, after, RIGHTS[one.role]);
      if (!mayBreak) assert.deepEqual(failing, [], 'a door that refuses has broken a merge');
      if (foreseen !== undefined) {
        assert.equal(foreseen.isAccepted, isAccepted, 'the preview and the write disagree');
        for (const id of failing) assert.ok(foreseen.broken.includes(id), `the preview has missed ${id}`);
      }
      before = after;
    }
  };
  await fc.assert(fc.asyncProperty(fc.array(anyStep, { minLength: 20, maxLength: 30 }), run), {
    examples: [[BANNERS]],
    numRuns: 1 + generatedCases(40),
    endOnFailure: true,
  });
}

/** Two new collections with two minions and the first pillars. */
async function openScene(admin: ApiClient, masters: readonly [string, string]) {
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
  const versions = new Map<string, Pillar[]>();
  for (const [name, content] of Object.entries(FIRST))
    versions.set(name, [
      (await ask('POST', '/pillars', { ...inCollection(ids[0]), name, ...content })) as Pillar,
    ]);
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
    state = { pillars, minions: (await ask('GET', `/minions?search=${prefix}`)).items as Minion[] };
    return state;
  }

  async function take({ kind, name, pick, way }: Step, client: ApiClient) {
    const choose = <T>(options: readonly T[]) => options[pick % options.length] as T;
    const known = versions.get(name) ?? [];
    const last = known.at(-1) as Pillar;
    const url = `/pillars/${last.pid}`;
    const minion = choose(state.minions);
    const minionUrl = `/masters/${minion.master}/minions/${minion.id}`;
    const isForced = way === 'force' && kind !== 'join' && kind !== 'moveMinion';
    const send = async (
      method: string,
      to: string,
      body?: object,
      headers: Record<string, string> = { 'if-match': '*' },
    ) => {
      const answer = await sendPlain(client, method, isForced ? `${to}?force=true` : to, body, headers);
      assert.ok(answer.status < 500, JSON.stringify(plain(answer)));
      return { isAccepted: answer.status < 300, mayBreak: isForced || kind === 'join', foreseen: undefined };
    };
    const write = (outline: unknown) =>
      way === 'import'
        ? importRecord(
            client,
            { kind: 'pillar', ...inCollection(last.tgt_id), name: last.name, outline },
            state,
            last,
          )
        : send('PUT', `${url}/outline`, { outline });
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
        const { etag } = await ask('POST', '/scopes/restore', { ...body, dry_run: true });
        return await send('POST', '/scopes/restore', body, { 'if-match': String(etag) });
      }
      case 'join':
        return await send('PUT', minionUrl, { collections: choose([[], [ids[0]], [ids[1]], ids, [ids[0]]]) });
      case 'moveMinion':
        return await send('POST', `${minionUrl}/move`, {
          master: masters.find((one) => one !== minion.master),
        });
    }
  }
  return { read, take };
}

/** Previews a record, and then imports it. */
async function importRecord(client: ApiClient, record: object, { pillars }: State, last: Pillar) {
  // An import would create a second pillar with the name of a deleted one.
  if (!pillars.some(({ pid }) => pid === last.pid))
    return { isAccepted: false, mayBreak: false, foreseen: undefined };
  type Report = { acceptable: boolean; effects?: { broken: { minions: string[] }[] } };
  const send = (query: string) =>
    client
      .stream('POST', `/import?replace_secrets=true${query}`, {
        body: new Blob([`${JSON.stringify(record)}\n`]).stream(),
        headers: { 'content-type': BULK_MEDIA_TYPES.json },
      })
      .then(
        (answer) => answer.json() as Promise<Report>,
        (error): Report => {
          assert.ok(!error.retryable && error.code !== 'internal', error);
          return { acceptable: false };
        },
      );
  const { acceptable, effects } = await send('&dry_run=true&effects=true');
  const broken = (effects?.broken ?? []).flatMap(({ minions }) => minions.map((key) => key.split('/')[1]));
  return {
    isAccepted: (await send('')).acceptable,
    mayBreak: true,
    foreseen: { isAccepted: acceptable, broken },
  };
}
