import { randomUUID } from 'node:crypto';
import {
  type ChangeRow,
  ColonnadeError,
  LIMITS,
  type ProposalChangeRow,
  type ProposalState,
} from '@colonnade/contracts';
import { type Mutation, type ProtectionRecord, serializeProposedWrite } from '@colonnade/estate-store';
import { toCanonicalBytes } from '@colonnade/value';
import { getExistingPid } from '../effects/simulate-mutations.ts';
import { getCurrentReason } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import { filterChangesByKind, type ProposableWrite, type ProposalContent } from '../estate/pipeline-types.ts';
import { listProposalPlaces } from '../estate/proposal-places.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { separateMoves } from '../git/change-rows.ts';
import { findProposedSecretFields } from '../git/proposed-secrets.ts';
import { digestPlainPlaces } from '../secrets/plain-places.ts';
import { closeProposal } from './cleanup.ts';
import { describeChangesFromBase } from './outdated.ts';
import { getPersonName, type Person } from './people.ts';
import { buildProposalWrite, newProposalId, type Proposal } from './proposal.ts';
import { buildProposalWriteSummary } from './written-changes.ts';

export type DraftDeps = Pick<Estate, 'store' | 'write'> & {};

type ProposalDraft = ProposableWrite & {
  author: Person;
  protections: readonly ProtectionRecord[];
  skipped?: readonly string[];
  isForGit?: boolean | undefined;
};

/** The maximum number of changes that a proposal still lists after its values are dropped. */
const MAX_LISTED_CHANGES = 100;

export function summarizeChanges(
  rows: readonly ProposalChangeRow[],
  omittedCount = 0,
): Pick<Proposal, 'changes' | 'changesMore' | 'moves'> {
  const { changes, moves } = separateMoves(rows.slice(0, MAX_LISTED_CHANGES));
  return {
    changes: changes.map(({ op, kind, scope, path }) => ({ op, kind, scope, path })),
    changesMore: Math.max(0, rows.length - MAX_LISTED_CHANGES) + omittedCount,
    moves,
  };
}

export function draftProposal(
  draft: ProposalDraft,
  rows: readonly ProposalChangeRow[],
  state: ProposalState,
): Proposal {
  const { content, more, author, protections, repository, commit, planned, fileSecrets, renames } = draft;
  const { mutations } = content;
  const createdAtMs = Date.now();
  return {
    id: newProposalId(createdAtMs),
    state,
    pids: mutations.flatMap((mutation) => getExistingPid(mutation) ?? []),
    tick: 0,
    reason: getCurrentReason() ?? `Apply ${commit}`,
    author,
    createdAtMs,
    expiresAtMs: createdAtMs + LIMITS.proposalMs,
    protections,
    ...summarizeChanges(rows, more),
    places: more === 0 ? listProposalPlaces(draft.records) : undefined,
    trace: buildProposalWriteSummary(mutations, rows, draft.skipped),
    approvals: [],
    repository: repository?.id,
    commit,
    planned,
    fileSecrets,
    renames,
    kept: draft.kept,
  };
}

/**
 * Stores a write as a proposal. A repeated `apply` gets its existing open proposal back.
 * @throws ColonnadeError `too_large` | `unprocessable` | `conflict` | any store error
 */
export async function createProposal(deps: DraftDeps, draft: ProposalDraft): Promise<Proposal> {
  const { store, write } = deps;
  const since = (await readClockAndChangedKeys(store)).clock.tick;
  const by = getPersonName(draft.author);
  const mutations = await pinVersions(store, draft.content.mutations);
  const text = serializeProposedWrite({ ...draft.content, mutations, salt: randomUUID() } as ProposalContent);
  // Compare with the pinned versions, because a scheduled rotation may already have replaced one.
  const rows = await describeChangesFromBase(store, { ...draft.content, mutations }, true);
  assertReviewable(draft, text, rows);
  const offer = await findProposedSecretFields(store, mutations);
  const sealed = offer && (await store.listRepositories()).length > 0 ? offer : undefined;
  const isForGit = draft.isForGit || undefined;
  if (isForGit && sealed === undefined) {
    const reason = offer ? 'there is no repository' : 'this is not a new secret for a single pillar';
    throw new ColonnadeError('unprocessable', `not proposed for git, because ${reason}`, {
      field: 'propose',
    });
  }
  // A deferred step's value is only a placeholder.
  const plainPlaces = digestPlainPlaces(
    filterChangesByKind(draft.records, 'pillar').filter(({ deferred }) => !deferred),
  );
  const proposal = { ...draftProposal(draft, rows, 'open'), since, sealed, isForGit, plainPlaces };
  const ownProposals = (await readOpenProposals(store)).filter(
    ({ author, expiresAtMs }) => getPersonName(author) === by && expiresAtMs > Date.now(),
  );
  const duplicate = ownProposals.find(
    ({ repository, commit }) => commit && commit === proposal.commit && repository === proposal.repository,
  );
  if (duplicate !== undefined && duplicate.planned === proposal.planned) return duplicate;
  if (duplicate !== undefined) {
    await closeProposal(deps, duplicate, by, `replaced by ${proposal.id}`);
  } else if (ownProposals.length >= LIMITS.proposalsPerAuthor) {
    const message = `you have ${LIMITS.proposalsPerAuthor} open proposals: close one first`;
    throw new ColonnadeError('conflict', message, { field: 'propose' });
  }
  const { clock } = await write({
    by,
    ...buildProposalWrite(proposal, { type: 'proposal.created', by }, text),
  });
  return { ...proposal, tick: clock.tick };
}

/**
 * Refuses a proposal that an approver could not review in full.
 * @throws ColonnadeError `too_large` | `unprocessable`
 */
export function assertReviewable(
  { records, more }: Pick<ProposableWrite, 'records' | 'more'>,
  text: string,
  rows: readonly ChangeRow[],
): void {
  if (
    records.some(({ kind, after }) => kind === 'task' || kind === 'template' || (kind === 'service' && after))
  ) {
    const message =
      'a proposal cannot contain tasks, templates or services. Nothing was written: import them separately';
    throw new ColonnadeError('unprocessable', message, { field: 'propose' });
  }
  const replacedBytes = rows.reduce((sum, { before = null }) => sum + toCanonicalBytes(before).length, 0);
  const bytes = Math.max(Buffer.byteLength(text), replacedBytes);
  if (more === 0 && bytes <= LIMITS.proposalBytes && rows.length <= LIMITS.proposalRows) return;
  const limits = `${LIMITS.proposalChanges} records, ${LIMITS.proposalRows} fields and ${LIMITS.proposalBytes / 2 ** 20} MiB`;
  throw new ColonnadeError(
    'too_large',
    `a proposal can change at most ${limits}. Nothing was written: split the change`,
  );
}

/**
 * Pins each pillar to its current version, even if the original write was unconditional. The proposal's edits are the
 * differences from that version.
 */
async function pinVersions(store: Estate['store'], mutations: readonly Mutation[]): Promise<Mutation[]> {
  const pinned: Mutation[] = [];
  for (const mutation of mutations) {
    const isUnpinned = 'expectTick' in mutation && 'pid' in mutation && mutation.expectTick === undefined;
    pinned.push(
      isUnpinned
        ? ({ ...mutation, expectTick: (await store.getPillar(mutation.pid))?.tick } as Mutation)
        : mutation,
    );
  }
  return pinned;
}
