import { ColonnadeError, isWholeSecret, missingRecordErrorOptions } from '@colonnade/contracts/basics';
import type { ProposalRecord, ProtectionRecord } from '../records/records.ts';
import { unpackFields } from '../records/value-text.ts';
import { checkExpectedTick } from '../rules/expect.ts';
import type { ExpectedTick, MutationHandlers, PillarDraft, Tx } from './tx.ts';

export type ProtectionDraft = Omit<ProtectionRecord, 'createdTick' | 'tick'>;

export type ProtectionMutation =
  /** The collection and repository must exist (not_found). */
  | { kind: 'protection.put'; expect: ExpectedTick; record: ProtectionDraft }
  | { kind: 'protection.delete'; id: string; expect: number }
  /** A new open proposal includes its `content`. One that ends loses it, unless it includes the part to keep. */
  | {
      kind: 'proposal.put';
      expect: number | 'absent';
      record: Omit<ProposalRecord, 'tick'>;
      content?: string;
    }
  /** Removes a proposal that has ended. It is not an error if the proposal is already gone. */
  | { kind: 'proposal.delete'; id: string }
  /** Deletes the content that a closed proposal has kept, if any. */
  | { kind: 'proposal.erase'; id: string }
  /**
   * Writes nothing. It tells the guard that crypto-kms is about to rotate a CA whose certificates are in these scopes.
   */
  | { kind: 'authority.rotate'; id: string; step: number; scopes: readonly string[] };

export const protectionMutations: MutationHandlers<ProtectionMutation> = {
  /** @throws ColonnadeError already_exists | not_found | precondition_failed */
  async 'protection.put'({ rows, tick }, { expect, record }) {
    const existing = await rows.get('protections', record.id);
    checkExpectedTick('protection', existing, expect);
    const { collection, via } = record;
    if (collection !== undefined && (await rows.getTick('collections', collection)) === undefined)
      throw new ColonnadeError(
        'not_found',
        'no such collection',
        missingRecordErrorOptions('collection', 'collection'),
      );
    if (via !== undefined && (await rows.getTick('repositories', via)) === undefined)
      throw new ColonnadeError(
        'not_found',
        'no such repository',
        missingRecordErrorOptions('repository', 'via'),
      );
    await rows.put('protections', { ...record, createdTick: existing?.createdTick ?? tick, tick });
  },

  /** @throws ColonnadeError not_found | precondition_failed */
  async 'protection.delete'({ rows }, { id, expect }) {
    checkExpectedTick('protection', await rows.getTick('protections', id), expect);
    await rows.delete('protections', id);
  },

  /** @throws ColonnadeError already_exists | not_found | precondition_failed */
  async 'proposal.put'({ rows, tick }, { expect, record, content }) {
    const { id, state } = record;
    checkExpectedTick('proposal', await rows.getTick('proposals', id), expect);
    await rows.put('proposals', { ...record, tick });
    if (content !== undefined) await rows.put('proposed', { id, content, tick });
    else if (state !== 'open') await eraseProposalContent(rows, id);
  },

  async 'proposal.delete'({ rows }, { id }) {
    await rows.delete('proposals', id);
    await eraseProposalContent(rows, id);
  },

  async 'proposal.erase'({ rows }, { id }) {
    await eraseIfClosed(rows, id);
  },

  async 'authority.rotate'() {},
};

/**
 * Closes and erases the proposals that change or create a pillar that is being encrypted or purged, because they may
 * contain its plain value. It needs the pillar's history.
 */
export async function closePillarProposals({ rows, tick }: Tx, pid: string): Promise<void> {
  if (!(await rows.has('proposed', {}))) return;
  const open = await rows.find('proposals', { where: { state: 'open' } });
  const close = async (id: string) => {
    await rows.set('proposals', id, { state: 'closed', tick });
    await eraseProposalContent(rows, id);
  };
  for (const { id, pids } of open) if (pids.includes(pid)) await close(id);
  const findMentions = (text: string) =>
    rows.find('proposed', { where: { content: { like: JSON.stringify(text) } } });
  for (const { id } of await findMentions(pid)) await eraseIfClosed(rows, id);
  // A proposal to create the pillar gave it another pid.
  const versions = await rows.find('versions', { where: { pid } });
  for (const [name, places] of Map.groupBy(versions, (version) => version.name))
    for (const { id, content } of await findMentions(name)) {
      const creations = listCreatedPillars(content).filter(
        (record) => record.name === name && places.some(({ pillarenv }) => pillarenv === record.pillarenv),
      );
      if (creations.length === 0) continue;
      if (!open.some((proposal) => proposal.id === id)) await eraseProposalContent(rows, id);
      else if (!creations.every(isWholeSecret)) await close(id);
    }
}

function listCreatedPillars(content: string): PillarDraft[] {
  const { mutations }: { mutations: { kind: string; record: object }[] } = JSON.parse(content);
  return mutations.flatMap(({ kind, record }) =>
    kind === 'pillar.create' ? (unpackFields(record) as PillarDraft) : [],
  );
}

export async function eraseProposalContent(rows: Tx['rows'], id: string): Promise<void> {
  await rows.delete('proposed', id);
  await rows.remove('kept_places', { proposalId: id });
}

async function eraseIfClosed(rows: Tx['rows'], id: string): Promise<void> {
  if ((await rows.get('proposals', id))?.state !== 'open') await eraseProposalContent(rows, id);
}
