// A new secret reaches the files through a proposal: the proposal holds the ciphertext, and the file names its ID.
import { isWholeSecret, type ProposalView } from '@colonnade/contracts';
import {
  type EstateStore,
  getDeferredSecretStep,
  type Mutation,
  type PillarAddress,
  type PillarDraft,
  parseProposedWrite,
} from '@colonnade/estate-store';
import { formatFieldPath } from '@colonnade/value/outline';
import type { Person } from '../auth/person.ts';
import { computePillarAfter, getExistingPid } from '../effects/simulate-mutations.ts';
import { type Proposal, readOpenProposals } from '../estate/stored-proposals.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import { findPillarScope, type OwnedEstate } from './owned-estate.ts';
import { wasPossiblyOutsideRepository } from './past-secrets.ts';

type Store = Pick<EstateStore, 'getVersion' | 'getProposalContent' | 'listProposals' | 'readStates'>;

/** The new secrets that a proposal for a single pillar offers to the files. */
type Offer = NonNullable<ProposalView['sealed']>;

export type ProposedSecret = {
  proposal: string;
  author: Person;
  isAuthorized: boolean;
  source: PillarDraft;
  /** The version that the proposal would replace. */
  base?: PillarDraft;
  /** For a new pillar: its proposed pid, under which the audit log records who revealed the secret. */
  newPid?: string | undefined;
};

/** Whether the author of a proposal may still write a pillar. */
export type AuthorPermissionCheck = (
  proposal: Pick<Proposal, 'author' | 'createdAtMs'>,
  address: PillarAddress,
) => Promise<boolean>;

export type ProposedSecretLookup = (
  address: PillarAddress,
  id: string,
) => Promise<ProposedSecret | undefined>;

const MAX_OFFERED = 100;

/** Returns undefined unless the write only supplies new secrets to one pillar. */
export async function findProposedSecretFields(
  store: Store,
  mutations: readonly Mutation[],
): Promise<Offer | undefined> {
  const [mutation, other] = mutations;
  if (other !== undefined || (mutation?.kind !== 'pillar.create' && mutation?.kind !== 'pillar.update'))
    return;
  const { base, source } = await readSides(store, mutation);
  // Encrypting a stored value purges the history, which an apply would not do.
  const seals = 'purgesHistory' in mutation && mutation.purgesHistory;
  if (source === undefined || seals || getDeferredSecretStep(mutation)) return undefined;
  if (base !== undefined && isWholeSecret(base) !== isWholeSecret(source)) return undefined;
  const storedIds = new Set(listSealedIds(base).map(({ id }) => id));
  const fields = listSealedIds(source)
    .filter(({ id }) => !storedIds.has(id))
    .slice(0, MAX_OFFERED)
    .map(({ id, path }) => ({ id, path: formatFieldPath(path) }));
  return fields.length === 0 ? undefined : { pillarenv: source.pillarenv, name: source.name, fields };
}

export function createProposedSecretLookup(
  store: Store,
  estate: OwnedEstate,
  canStillWrite: AuthorPermissionCheck,
): ProposedSecretLookup {
  let openProposals: Proposal[] | undefined;
  return async (address, id) => {
    const { pillarenv, name } = address;
    openProposals ??= await readOpenProposals(store);
    const proposal = openProposals.find(
      ({ sealed, expiresAtMs }) =>
        sealed?.pillarenv === pillarenv &&
        sealed.name === name &&
        sealed.fields.some((field) => field.id === id) &&
        expiresAtMs > Date.now(),
    );
    const text = proposal && (await store.getProposalContent(proposal.id));
    const [mutation] = text === undefined ? [] : parseProposedWrite(text).mutations;
    if (proposal === undefined || mutation === undefined) return undefined;
    const { base, source } = await readSides(store, mutation);
    if (source === undefined) return undefined;
    const { since = proposal.tick } = proposal;
    const scope =
      address.tgtType === 'collection'
        ? ({ kind: 'collection', id: address.tgtId } as const)
        : findPillarScope(address, estate);
    if (scope && (await wasPossiblyOutsideRepository(store, estate, scope, since))) return undefined;
    const isNew = base === undefined && (await store.getVersion(source.pid)) === undefined;
    return {
      proposal: proposal.id,
      author: proposal.author,
      isAuthorized: await canStillWrite(proposal, address),
      source,
      base,
      newPid: isNew ? source.pid : undefined,
    };
  };
}

async function readSides(store: Store, mutation: Mutation) {
  const pid = getExistingPid(mutation);
  const tick = 'expectTick' in mutation ? mutation.expectTick : undefined;
  const version = pid === undefined ? undefined : await store.getVersion(pid, tick);
  // The history may have dropped that version, but the proposed value still needs the pillar's place.
  const base = version ?? (pid === undefined ? undefined : await store.getVersion(pid));
  return { base, source: computePillarAfter(mutation, base) };
}
