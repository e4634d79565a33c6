import assert from 'node:assert/strict';
import { test } from 'node:test';
import { permissionsOf, type SignInSettings } from '@colonnade/contracts';
import type { ProposalRecord, ProtectionRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { closeExpired } from './draft.ts';
import type { Person } from './people.ts';
import { needOf } from './plan.ts';
import type { Proposal } from './proposal.ts';
import { refuseAcknowledgement, refuseApproval } from './rights.ts';

const PROD: ProtectionRecord = {
  ...{ id: 'prod', approvers: ['lead', 'deputy'], approvals: 2 },
  ...{ trusted: [], onCall: [], tokens: [], createdTick: 10, tick: 10 },
};
const WITH_PEOPLE = { people: {} } as SignInSettings;

const identityOf = (subject: string) => ({ kind: 'person', issuer: 'https://id.example', subject }) as const;
const signedIn = (sub: string, subject = sub): Person => ({
  tokens: [{ id: sub, sub, tick: 0 }],
  identity: identityOf(subject),
});
const oldToken = (sub: string, id = sub): Person => ({ tokens: [{ id, sub, tick: 5 }] });
const proposalOf = (author: Person, more: Partial<Proposal> = {}) =>
  ({ author, protections: [PROD], ...more }) as Proposal;

function reviewerOf(person: Person, signInSettings?: SignInSettings) {
  const [{ sub, tick }] = person.tokens;
  const identity = tick === 0 ? person.identity : undefined;
  const principal = { sub, identity, access: { whole: permissionsOf(['viewer']) } } as Principal;
  return { principal, person, signInSettings };
}

test('with sign-in, only a signed-in person approves, and a token counts as its maker under any name', () => {
  const refusal = (approver: Person, author: Person) =>
    refuseApproval(reviewerOf(approver, WITH_PEOPLE), proposalOf(author), [PROD])?.message;
  assert.equal(refusal(signedIn('lead'), signedIn('deputy')), undefined);
  assert.match(refusal(oldToken('lead'), signedIn('deputy')) ?? '', /only a person who has signed in/u);
  const madeByLead = { ...oldToken('token/tool'), identity: identityOf('lead') };
  assert.match(refusal(signedIn('lead'), madeByLead) ?? '', /you are its author/u);
  assert.match(refusal(signedIn('lead', 'one'), signedIn('former name', 'one')) ?? '', /you are its author/u);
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

test('a later approver acknowledges an emergency, but no token that its author has made since', () => {
  const author = oldToken('night');
  const now = [{ ...PROD, approvers: ['successor'], tokens: ['new'] }];
  const refusal = (person: Person) => refuseAcknowledgement(reviewerOf(person), proposalOf(author), now);
  assert.equal(refusal(oldToken('successor')), undefined);
  assert.ok(refusal({ tokens: [{ id: 'new', sub: 'successor', tick: 20 }, ...author.tokens] }));
});

test('only the proposals that have expired are closed', async () => {
  const rows = Object.entries({ old: 1, fresh: Number.MAX_SAFE_INTEGER }).map(
    ([id, expiresAtMs]): ProposalRecord => {
      const about = JSON.stringify({ ...proposalOf(oldToken('author')), reason: 'Why', expiresAtMs });
      return { id, state: 'open', pids: [], about, tick: 7 };
    },
  );
  const written: unknown[] = [];
  await closeExpired({
    listProposals: async () => ({ rows, next: undefined }),
    async write({ mutations: [one] }) {
      if (one?.kind === 'proposal.put') written.push([one.record.id, one.record.state, one.expect]);
      return { replayed: false, clock: { incarnation: '', tick: 8 } };
    },
  });
  assert.deepEqual(written, [['old', 'closed', 7]]);
});
