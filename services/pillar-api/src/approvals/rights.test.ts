import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ChangeRow, LIMITS, permissionsOf, type SignInSettings } from '@colonnade/contracts';
import {
  findHits,
  HeldError,
  type Mutation,
  openSqliteStore,
  type ProposalRecord,
  type ProtectionRecord,
} from '@colonnade/estate-store';
import { tempDir } from '../../../../test/support/temp.ts';
import type { Principal } from '../auth/authenticate.ts';
import type { RecordChange } from '../estate/pipeline-types.ts';
import { prepareApply } from './apply.ts';
import { checkReadable } from './draft.ts';
import type { Person } from './people.ts';
import { needOf, type Planned } from './plan.ts';
import type { Proposal } from './proposal.ts';
import { findAcknowledgeable, refuseApproval } from './rights.ts';
import { planWithStanding } from './standing.ts';
import { closeExpired } from './upkeep.ts';

const PROD: ProtectionRecord = {
  id: 'prod',
  approvers: ['lead', 'deputy'],
  approvals: 2,
  trusted: [],
  onCall: [],
  tokens: [],
  createdTick: 10,
  tick: 10,
};
const WITH_PEOPLE = { people: {} } as SignInSettings;

const identityOf = (subject: string) => ({ kind: 'person', issuer: 'https://id.example', subject }) as const;
const signedIn = (sub: string, subject = sub): Person => ({
  tokens: [{ id: sub, sub, tick: 0 }],
  identity: identityOf(subject),
});
const oldToken = (sub: string, id = sub): Person => ({ tokens: [{ id, sub, tick: 5 }] });
const proposalOf = (author: Person, more: Partial<Proposal> = {}) =>
  ({ author, protections: [PROD], state: 'overridden', createdAtMs: Date.now(), ...more }) as Proposal;

function reviewerOf(person: Person, signInSettings?: SignInSettings) {
  const [{ sub, tick }] = person.tokens;
  const identity = tick === 0 ? person.identity : undefined;
  const principal = { sub, identity, access: { whole: permissionsOf(['viewer']) } } as Principal;
  return { principal, person, signInSettings };
}

test('with sign-in, only a signed-in person can approve, and a token counts as its creator whatever its name', () => {
  const refusal = (approver: Person, author: Person) =>
    refuseApproval(reviewerOf(approver, WITH_PEOPLE), proposalOf(author), [PROD])?.message;
  assert.equal(refusal(signedIn('lead'), signedIn('deputy')), undefined);
  assert.match(refusal(oldToken('lead'), signedIn('deputy')) ?? '', /only a person who has signed in/u);
  const madeByLead = { ...oldToken('token/tool'), identity: identityOf('lead') };
  assert.match(refusal(signedIn('lead'), madeByLead) ?? '', /you are its author/u);
  assert.match(refusal(signedIn('lead', 'one'), signedIn('former name', 'one')) ?? '', /you are its author/u);
});

test('the supplier of a secret can neither approve nor acknowledge the apply that stores it', () => {
  const [lead, deputy] = [signedIn('lead'), signedIn('deputy')];
  const proposal = proposalOf(signedIn('editor'), {
    fileSecrets: { suppliers: [oldToken('lead')], reused: [] },
    approvals: [lead, deputy].map((person) => ({ person, digest: 'd', atMs: 0 })),
  });
  assert.match(
    String(refuseApproval(reviewerOf(lead), proposal, [PROD])),
    /you supplied one of its secrets/u,
  );
  assert.match(String(findAcknowledgeable(reviewerOf(lead), proposal, [PROD])), /you supplied/u);
  assert.equal(refuseApproval(reviewerOf(deputy), proposal, [PROD]), undefined);
  assert.deepEqual(needOf(PROD, proposal, 'd').approvedBy, ['deputy']);
});

test('an approver with two tokens counts once', () => {
  const younger: Person = { tokens: [{ id: 'new', sub: 'deputy', tick: 20 }, ...oldToken('lead').tokens] };
  const approvals = [oldToken('lead'), oldToken('lead', 'second'), younger].map((person) => ({
    person,
    digest: 'd',
    atMs: 0,
  }));
  assert.deepEqual(needOf(PROD, proposalOf(oldToken('author'), { approvals }), 'd').approvedBy, ['lead']);
});

test('a token that is newer than the protection cannot acknowledge an emergency, even if its creator is unknown', () => {
  const maker = { id: 'maker', sub: 'lead', tick: 20 };
  const chains: Person['tokens'][] = [[maker], [{ id: 'made', sub: 'lead', tick: 21 }, maker]];
  for (const tokens of chains) {
    const refusal = findAcknowledgeable(reviewerOf({ tokens }), proposalOf(oldToken('night')), []);
    assert.match(String(refusal), /newer than the protection prod/u);
  }
});

test('after seven days, a current approver can acknowledge an emergency, or another admin if the protection is gone', () => {
  const author = oldToken('night');
  const now = [{ ...PROD, approvers: ['successor', 'night'], tokens: ['new'] }];
  const successor = reviewerOf({ tokens: [{ id: 'new', sub: 'successor', tick: 20 }, ...author.tokens] });
  const adminOf = (person: Person) => ({
    ...reviewerOf(person),
    principal: { access: { whole: permissionsOf(['admin']) } } as Principal,
  });
  const allowedAfter = (ageMs: number) => {
    const emergency = proposalOf(author, { createdAtMs: Date.now() - ageMs });
    return [
      findAcknowledgeable(successor, emergency, now),
      findAcknowledgeable(adminOf(oldToken('boss')), emergency, []),
      findAcknowledgeable(adminOf(oldToken('boss')), emergency, now),
      findAcknowledgeable(reviewerOf(author), emergency, now),
      findAcknowledgeable(adminOf(author), emergency, []),
    ].map(Array.isArray);
  };
  assert.deepEqual(allowedAfter(0), [false, false, false, false, false]);
  assert.deepEqual(allowedAfter(LIMITS.proposalMs), [true, true, false, false, false]);
});

test('an expired token no longer approves, and a deleted one no longer proposes', async () => {
  const record = (id: string) => ({
    hash: 'h',
    roles: ['admin'],
    scopedRoles: [],
    expiresAtMs: id === 'expired' ? 1 : undefined,
  });
  const parts = {
    store: { getToken: async (id: string) => (id === 'deleted' ? undefined : record(id)) },
  } as never;
  const approvals = [oldToken('lead'), oldToken('deputy', 'expired')].map((person) => ({
    person,
    digest: 'd',
    atMs: 0,
  }));
  const { needs, problem } = await planWithStanding(
    parts,
    proposalOf(oldToken('author', 'deleted'), { approvals }),
    async (proposal) => ({ needs: [needOf(PROD, proposal, 'd')] }) as Planned,
  );
  assert.deepEqual(needs[0]?.approvedBy, ['lead']);
  assert.match(problem?.message ?? '', /their token was deleted\./u);
});

test('a bearer token that 0.3.0 stored without an identity is the person with that subject', () => {
  const author: Person = { tokens: [{ id: '', sub: 'u1', tick: 0 }] };
  const refusal = refuseApproval(reviewerOf(signedIn('lead', 'u1'), WITH_PEOPLE), proposalOf(author), [PROD]);
  assert.match(refusal?.message ?? '', /you are its author/u);
});

test('closes only the proposals that have expired', async () => {
  const rows = Object.entries({ old: 1, fresh: Number.MAX_SAFE_INTEGER }).map(
    ([id, expiresAtMs]): ProposalRecord => {
      const about = JSON.stringify({ ...proposalOf(oldToken('author')), reason: 'Why', expiresAtMs });
      return { id, state: 'open', pids: [], about, tick: 7 };
    },
  );
  const written: unknown[] = [];
  const parts: Parameters<typeof closeExpired>[0] = {
    store: { listProposals: async () => ({ rows, next: undefined }) },
    async write({ mutations: [one] }) {
      if (one?.kind === 'proposal.put') written.push([one.record.id, one.record.state, one.expect]);
      return { replayed: false, clock: { incarnation: '', tick: 8 }, atMs: 0 };
    },
  };
  await closeExpired(parts, { trustedNowMs: () => undefined });
  assert.equal(written.length, 0);
  await closeExpired(parts, { trustedNowMs: Date.now });
  assert.deepEqual(written, [['old', 'closed', 7]]);
});

test('an approver must be able to read the whole estate, and only an admin can acknowledge a change that no protection held', () => {
  const lead = reviewerOf(oldToken('lead'));
  const scoped = {
    ...lead,
    principal: { ...lead.principal, access: { whole: permissionsOf([]) } } as Principal,
  };
  const unheld = proposalOf(oldToken('author'), { protections: [] });
  assert.deepEqual(
    [
      refuseApproval(scoped, unheld, [PROD])?.message,
      (findAcknowledgeable(lead, unheld, []) as Error).message,
    ],
    ['an approver must be able to read the whole estate', 'only an admin can do this'],
  );
});

test('refuses a proposal that an approver could not review in full', () => {
  const row = { op: 'update', kind: 'pillar', scope: 'base', path: 'a' } as ChangeRow;
  const outcome = ({ kind = 'pillar', more = 0, bytes = 0, rows = [row] }) => {
    try {
      checkReadable({ records: [{ kind } as RecordChange], more }, 'x'.repeat(bytes), rows);
      return 'ok';
    } catch (thrown) {
      return (thrown as { code?: string }).code;
    }
  };
  const { proposalBytes, proposalRows } = LIMITS;
  assert.equal(outcome({ bytes: proposalBytes, rows: Array(proposalRows).fill(row) }), 'ok');
  const refused = [
    { more: 1 },
    { bytes: proposalBytes + 1 },
    { rows: Array(proposalRows + 1).fill(row) },
    { rows: [{ ...row, before: 'x'.repeat(proposalBytes) }] },
    { kind: 'task' },
  ];
  assert.deepEqual(refused.map(outcome), [...Array(4).fill('too_large'), 'unprocessable']);
});

test('a proposal is applied only if no shared scope has changed since it was planned', async () => {
  const parts = { estate: { store: {} }, config: {} };
  const content = { mutations: [], events: [] };
  const plan = { clock: { tick: 7 }, content, change: content, needs: [] } as unknown as Planned;
  const author = oldToken('author');
  const proposal = proposalOf(author, { id: 'one', reason: 'Why' });
  const { change } = await prepareApply(parts as never, proposal, plan, reviewerOf(author) as never);
  assert.deepEqual(
    change.proposal?.ending?.mutations.filter(({ kind }) => kind !== 'proposal.put'),
    [{ kind: 'scope.requireSharedUnchanged', since: 7 }],
  );
});

test('a pass becomes invalid when its protection changes', async () => {
  await using dir = await tempDir('passes');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const write = async (mutation: Mutation, tick = 0) => {
    const clearance = { passes: [{ id: PROD.id, tick }] };
    return (await store.write({ by: 'admin', atMs: 1, mutations: [mutation], events: [], clearance })).clock
      .tick;
  };
  await write({ kind: 'reviews.switch', isOn: true });
  const first = await write({ kind: 'protection.put', expect: 'absent', record: PROD });
  const second = await write({ kind: 'protection.put', expect: first, record: PROD }, first);
  await assert.rejects(write({ kind: 'protection.delete', id: PROD.id, expect: second }, first), HeldError);
});

test('a protection of all minions holds any change that reaches a minion, and every protection holds a task for a future minion', async () => {
  const fleet = {
    listMasters: () => [],
    pickMinions: (keys: readonly string[]) => new Map(keys.map((key) => [key, undefined])),
    hasMinion: () => true,
    listChildren: () => [],
  };
  const hit = async (change: Partial<Parameters<typeof findHits>[1]>) => {
    const protections = [
      { ...PROD, id: 'all' },
      { ...PROD, collection: 'prod' },
    ];
    const hits = await findHits(
      protections,
      { scopes: [], collections: [[], []], minions: new Map(), ...change },
      fleet,
    );
    return hits.map(({ protection }) => protection.id).join();
  };
  const hits = [
    hit({}),
    hit({ minions: new Map([['m1/new', [undefined, { collections: [] }]]]) }),
    hit({ masters: ['m1'] }),
    hit({ tasks: [{ minions: [{ master: 'm1', id: 'later' }], collections: [] }] }),
  ];
  assert.deepEqual(await Promise.all(hits), ['', 'all', 'all,prod', 'all,prod']);
});
