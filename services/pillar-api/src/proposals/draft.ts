import { ColonnadeError, LIMITS, type ProposalState } from '@colonnade/contracts';
import {
  type EstateStore,
  type Mutation,
  type ProtectionRecord,
  type RepositoryRecord,
  writeProposed,
} from '@colonnade/estate-store';
import { pidOf } from '../effects/mutated.ts';
import { everyRow } from '../estate/estate.ts';
import { presentReason } from '../estate/reasons.ts';
import type { Write } from '../http/records.ts';
import { describeChanges } from './describe.ts';
import { nameOf, type Person } from './people.ts';
import {
  type Content,
  endProposal,
  newProposalId,
  type Proposal,
  putProposal,
  readProposal,
} from './proposal.ts';

/** A write, as far as a proposal can hold it. */
export type Offered = {
  content: Content;
  /** How many changes are left out, because there are too many. */
  more: number;
  /** These three are for an apply. */
  repository?: RepositoryRecord;
  commit?: string;
  planned?: string;
};

type Draft = Offered & { author: Person; protections: readonly ProtectionRecord[] };

/** The records that a proposal names after it has lost its values. */
const CHANGES_NAMED = 100;

export async function draftProposal(
  store: EstateStore,
  draft: Draft,
  state: ProposalState,
): Promise<Proposal> {
  const { content, more, author, protections, repository, commit, planned } = draft;
  const { mutations } = content;
  const rows = await describeChanges(store, mutations);
  const createdAtMs = Date.now();
  return {
    id: newProposalId(createdAtMs),
    state,
    pids: mutations.flatMap((one) => pidOf(one) ?? []),
    tick: 0,
    reason: presentReason() ?? `Apply ${commit}`,
    author,
    createdAtMs,
    expiresAtMs: createdAtMs + LIMITS.proposalMs,
    protections,
    changes: rows.slice(0, CHANGES_NAMED).map(({ op, kind, scope, path }) => ({ op, kind, scope, path })),
    changesMore: Math.max(0, rows.length - CHANGES_NAMED) + more,
    approvals: [],
    repository: repository?.id,
    commit,
    planned,
  };
}

/**
 * Stores a write as a proposal. An apply that runs again finds its open one.
 * @param write gives the tick
 * @throws ColonnadeError `too_large` | `conflict` | of the store
 */
export async function propose(
  store: EstateStore,
  write: (by: string, write: Write) => Promise<number>,
  draft: Draft,
): Promise<Proposal> {
  const by = nameOf(draft.author);
  const text = writeProposed({
    ...draft.content,
    mutations: await withTicks(store, draft.content.mutations),
  });
  if (draft.more > 0 || Buffer.byteLength(text) > LIMITS.proposalBytes) {
    const most = `${LIMITS.proposalChanges} changes and ${LIMITS.proposalBytes / 2 ** 20} MiB`;
    throw new ColonnadeError(
      'too_large',
      `a proposal holds at most ${most}. Nothing was written: split the change`,
    );
  }
  const open = await readOpen(store);
  const proposal = await draftProposal(store, draft, 'open');
  const twin = open.find(
    ({ repository, commit }) => commit && commit === draft.commit && repository === proposal.repository,
  );
  if (twin !== undefined && twin.planned === draft.planned) return twin;
  if (twin !== undefined) {
    const replaced = endProposal(twin, 'closed', by, `replaced by ${proposal.id}`);
    await write(by, putProposal(replaced, { type: 'proposal.closed', by }));
  }
  if (open.filter(({ author }) => nameOf(author) === by).length >= LIMITS.proposalsPerAuthor)
    throw new ColonnadeError(
      'conflict',
      `you have ${LIMITS.proposalsPerAuthor} open proposals: close one first`,
    );
  return {
    ...proposal,
    tick: await write(by, putProposal(proposal, { type: 'proposal.created', by }, text)),
  };
}

/** An approval is for the pillars as they are now, also where the write would have taken any version. */
async function withTicks(store: EstateStore, mutations: readonly Mutation[]): Promise<Mutation[]> {
  const filled: Mutation[] = [];
  for (const one of mutations) {
    const isOpen = 'expectTick' in one && 'pid' in one && one.expectTick === undefined;
    filled.push(isOpen ? ({ ...one, expectTick: (await store.getPillar(one.pid))?.tick } as Mutation) : one);
  }
  return filled;
}

async function readOpen(store: Pick<EstateStore, 'listProposals'>): Promise<Proposal[]> {
  return await Array.fromAsync(
    everyRow((page) => store.listProposals('open', page)),
    readProposal,
  );
}

/** Closes the proposals that have expired, which drops their values. @throws ColonnadeError of the store */
export async function closeExpired(store: Pick<EstateStore, 'listProposals' | 'write'>): Promise<void> {
  const by = 'pillar-api';
  for (const proposal of await readOpen(store)) {
    if (proposal.expiresAtMs > Date.now()) continue;
    const closed = endProposal(proposal, 'closed', by, 'it expired');
    await store.write({ by, atMs: Date.now(), ...putProposal(closed, { type: 'proposal.closed', by }) });
  }
}
