import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ChangeRow, getRolePermissions, LIMITS, type SignInSettings } from '@colonnade/contracts';
import {
  findProtectionHits,
  HeldError,
  type Mutation,
  openSqliteStore,
  type ProposalRecord,
  type ProtectionRecord,
} from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { Principal } from '../auth/authenticate.ts';
import type { RecordChange } from '../estate/pipeline-types.ts';
import { prepareApply } from './apply.ts';
import { closeExpiredProposals } from './cleanup.ts';
import { planWithCurrentRights } from './current-rights.ts';
import { assertReviewable } from './draft.ts';
import type { Person } from './people.ts';
import { computeApprovalRequirement, type PlannedProposal } from './plan.ts';
import type { Proposal } from './proposal.ts';
import { findAcknowledgeableProtections, findApprovalRefusal } from './rights.ts';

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

const buildIdentity = (subject: string) =>
  ({ kind: 'person', issuer: 'https://id.example', subject }) as const;
const buildSignedInPerson = (sub: string, subject = sub): Person => ({
  tokens: [{ id: sub, sub, tick: 0 }],
  identity: buildIdentity(subject),
});
const buildOldTokenHolder = (sub: string, id = sub): Person => ({ tokens: [{ id, sub, tick: 5 }] });
const buildProposal = (author: Person, overrides: Partial<Proposal> = {}) =>
  ({ author, protections: [PROD], state: 'overridden', createdAtMs: Date.now(), ...overrides }) as Proposal;

function buildReviewer(person: Person, signInSettings?: SignInSettings) {
  const [{ sub, tick }] = person.tokens;
  const identity = tick === 0 ? person.identity : undefined;
  const principal = { sub, identity, access: { estateWide: getRolePermissions(['viewer']) } } as Principal;
  return { principal, person, signInSettings };
}

test('with sign-in, only a signed-in person can approve, and a token counts as its creator whatever its name', () => {
  const getRefusal = (approver: Person, author: Person) =>
    findApprovalRefusal(buildReviewer(approver, WITH_PEOPLE), buildProposal(author), [PROD])?.message;
  assert.equal(getRefusal(buildSignedInPerson('lead'), buildSignedInPerson('deputy')), undefined);
  assert.match(
    getRefusal(buildOldTokenHolder('lead'), buildSignedInPerson('deputy')) ?? '',
    /only a person who has signed in/u,
  );
  const madeByLead = { ...buildOldTokenHolder('token/tool'), identity: buildIdentity('lead') };
  assert.match(getRefusal(buildSignedInPerson('lead'), madeByLead) ?? '', /you are its author/u);
  assert.match(
    getRefusal(buildSignedInPerson('lead', 'one'), buildSignedInPerson('former name', 'one')) ?? '',
    /you are its author/u,
  );
});

test('the supplier of a secret can neither approve nor acknowledge the apply that stores it', () => {
  const lead = buildSignedInPerson('lead');
  const deputy = buildSignedInPerson('deputy');
  const proposal = buildProposal(buildSignedInPerson('editor'), {
    fileSecrets: { suppliers: [buildOldTokenHolder('lead')], reused: [] },
    approvals: [lead, deputy].map((person) => ({ person, digest: 'd', atMs: 0 })),
  });
  assert.match(
    String(findApprovalRefusal(buildReviewer(lead), proposal, [PROD])),
    /you supplied one of its secrets/u,
  );
  assert.match(
    String(findAcknowledgeableProtections(buildReviewer(lead), proposal, [PROD])),
    /you supplied/u,
  );
  assert.equal(findApprovalRefusal(buildReviewer(deputy), proposal, [PROD]), undefined);
  assert.deepEqual(computeApprovalRequirement(PROD, proposal, 'd').approvedBy, ['deputy']);
});

test('an approver with two tokens counts once', () => {
  const newerTokenHolder: Person = {
    tokens: [{ id: 'new', sub: 'deputy', tick: 20 }, ...buildOldTokenHolder('lead').tokens],
  };
  const approvals = [
    buildOldTokenHolder('lead'),
    buildOldTokenHolder('lead', 'second'),
    newerTokenHolder,
  ].map((person) => ({
    person,
    digest: 'd',
    atMs: 0,
  }));
  assert.deepEqual(
    computeApprovalRequirement(PROD, buildProposal(buildOldTokenHolder('author'), { approvals }), 'd')
      .approvedBy,
    ['lead'],
  );
});

test('a token that is newer than the protection cannot acknowledge an emergency, even if its creator is unknown', () => {
  const creator = { id: 'maker', sub: 'lead', tick: 20 };
  const chains: Person['tokens'][] = [[creator], [{ id: 'made', sub: 'lead', tick: 21 }, creator]];
  for (const tokens of chains) {
    const refusal = findAcknowledgeableProtections(
      buildReviewer({ tokens }),
      buildProposal(buildOldTokenHolder('night')),
      [],
    );
    assert.match(String(refusal), /newer than the protection prod/u);
  }
});

test('after seven days, a current approver can acknowledge an emergency, or another admin if the protection is gone', () => {
  const author = buildOldTokenHolder('night');
  const currentProtections = [{ ...PROD, approvers: ['successor', 'night'], tokens: ['new'] }];
  const successor = buildReviewer({ tokens: [{ id: 'new', sub: 'successor', tick: 20 }, ...author.tokens] });
  const buildAdmin = (person: Person) => ({
    ...buildReviewer(person),
    principal: { access: { estateWide: getRolePermissions(['admin']) } } as Principal,
  });
  const allowedAfter = (ageMs: number) => {
    const emergency = buildProposal(author, { createdAtMs: Date.now() - ageMs });
    return [
      findAcknowledgeableProtections(successor, emergency, currentProtections),
      findAcknowledgeableProtections(buildAdmin(buildOldTokenHolder('boss')), emergency, []),
      findAcknowledgeableProtections(buildAdmin(buildOldTokenHolder('boss')), emergency, currentProtections),
      findAcknowledgeableProtections(buildReviewer(author), emergency, currentProtections),
      findAcknowledgeableProtections(buildAdmin(author), emergency, []),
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
  const deps = {
    store: { getToken: async (id: string) => (id === 'deleted' ? undefined : record(id)) },
  } as never;
  const approvals = [buildOldTokenHolder('lead'), buildOldTokenHolder('deputy', 'expired')].map((person) => ({
    person,
    digest: 'd',
    atMs: 0,
  }));
  const { needs, problem } = await planWithCurrentRights(
    deps,
    buildProposal(buildOldTokenHolder('author', 'deleted'), { approvals }),
    async (proposal) => ({ needs: [computeApprovalRequirement(PROD, proposal, 'd')] }) as PlannedProposal,
  );
  assert.deepEqual(needs[0]?.approvedBy, ['lead']);
  assert.match(problem?.message ?? '', /their token was deleted\./u);
});

test('a bearer token that 0.3.0 stored without an identity is the person with that subject', () => {
  const author: Person = { tokens: [{ id: '', sub: 'u1', tick: 0 }] };
  const refusal = findApprovalRefusal(
    buildReviewer(buildSignedInPerson('lead', 'u1'), WITH_PEOPLE),
    buildProposal(author),
    [PROD],
  );
  assert.match(refusal?.message ?? '', /you are its author/u);
});

test('closes only the proposals that have expired', async () => {
  const rows = Object.entries({ old: 1, fresh: Number.MAX_SAFE_INTEGER }).map(
    ([id, expiresAtMs]): ProposalRecord => {
      const about = JSON.stringify({
        ...buildProposal(buildOldTokenHolder('author')),
        reason: 'Why',
        expiresAtMs,
      });
      return { id, state: 'open', pids: [], about, tick: 7 };
    },
  );
  const written: unknown[] = [];
  const deps: Parameters<typeof closeExpiredProposals>[0] = {
    store: {
      listProposals: async () => ({ rows, next: undefined }),
      getProposalContent: async () => undefined,
      listProposalIdsWithContent: async () => [],
    } as unknown as Parameters<typeof closeExpiredProposals>[0]['store'],
    async write({ mutations: [mutation] }) {
      if (mutation?.kind === 'proposal.put')
        written.push([mutation.record.id, mutation.record.state, mutation.expect]);
      return { replayed: false, clock: { incarnation: '', tick: 8 }, atMs: 0 };
    },
  };
  await closeExpiredProposals(deps, { trustedNowMs: () => undefined });
  assert.equal(written.length, 0);
  await closeExpiredProposals(deps, { trustedNowMs: Date.now });
  assert.deepEqual(written, [['old', 'closed', 7]]);
});

test('an approver must be able to read the whole estate, and only an admin can acknowledge a change that no protection held', () => {
  const lead = buildReviewer(buildOldTokenHolder('lead'));
  const scoped = {
    ...lead,
    principal: { ...lead.principal, access: { estateWide: getRolePermissions([]) } } as Principal,
  };
  const unheld = buildProposal(buildOldTokenHolder('author'), { protections: [] });
  assert.deepEqual(
    [
      findApprovalRefusal(scoped, unheld, [PROD])?.message,
      (findAcknowledgeableProtections(lead, unheld, []) as Error).message,
    ],
    ['an approver must be able to read the whole estate', 'only an admin can do this'],
  );
});

test('refuses a proposal that an approver could not review in full', () => {
  const row = { op: 'update', kind: 'pillar', scope: 'base', path: 'a' } as ChangeRow;
  const getOutcome = ({ kind = 'pillar', more = 0, bytes = 0, rows = [row] }) => {
    try {
      assertReviewable({ records: [{ kind } as RecordChange], more }, 'x'.repeat(bytes), rows);
      return 'ok';
    } catch (error) {
      return (error as { code?: string }).code;
    }
  };
  const { proposalBytes, proposalRows } = LIMITS;
  assert.equal(getOutcome({ bytes: proposalBytes, rows: Array(proposalRows).fill(row) }), 'ok');
  const refused = [
    { more: 1 },
    { bytes: proposalBytes + 1 },
    { rows: Array(proposalRows + 1).fill(row) },
    { rows: [{ ...row, before: 'x'.repeat(proposalBytes) }] },
    { kind: 'task' },
  ];
  assert.deepEqual(refused.map(getOutcome), [...Array(4).fill('too_large'), 'unprocessable']);
});

test('a proposal is applied only if no shared scope has changed since it was planned', async () => {
  const deps = { estate: { store: {} }, config: {} };
  const content = { mutations: [], events: [] };
  const plan = { clock: { tick: 7 }, content, change: content, needs: [] } as unknown as PlannedProposal;
  const author = buildOldTokenHolder('author');
  const proposal = buildProposal(author, { id: 'one', reason: 'Why' });
  const { change } = await prepareApply(deps as never, proposal, plan, buildReviewer(author) as never);
  assert.deepEqual(
    change.proposal?.ending?.mutations.filter(({ kind }) => kind !== 'proposal.put'),
    [{ kind: 'scope.requireSharedUnchanged', since: 7, includesTasks: false }],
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
  const findHitsFor = async (change: Partial<Parameters<typeof findProtectionHits>[1]>) => {
    const protections = [
      { ...PROD, id: 'all' },
      { ...PROD, collection: 'prod' },
    ];
    const hits = await findProtectionHits(
      protections,
      { scopes: [], collections: [[], []], minions: new Map(), ...change },
      fleet,
    );
    return hits.map(({ protection }) => protection.id).join();
  };
  const hits = [
    findHitsFor({}),
    findHitsFor({ minions: new Map([['m1/new', [undefined, { collections: [] }]]]) }),
    findHitsFor({ masters: ['m1'] }),
    findHitsFor({ tasks: [{ minions: [{ master: 'm1', id: 'later' }], collections: [] }] }),
  ];
  assert.deepEqual(await Promise.all(hits), ['', 'all', 'all,prod', 'all,prod']);
});
