// Follows secrets through proposals, where they can be written and revealed before they are in any pillar.
import { type AuditEntry, isWholeSecret, LIMITS } from '@colonnade/contracts';
import { type EstateStore, type PillarVersion, parseProposedWrite } from '@colonnade/estate-store';
import { computePillarAfter, getExistingPid } from '../effects/simulate-mutations.ts';
import { iterateProposals, type Proposal, parseProposal } from '../estate/stored-proposals.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import type { MovedFieldFinder } from './moved-fields.ts';
import { type ExposureFinding, listPillarSecrets, listSecretFieldIds } from './secrets.ts';
import {
  type AuditedReveal,
  findSecretsKnownToUser,
  getCiphertext,
  listUnsealedFieldIds,
  type ProposedSecretAuthorship,
  traceRemovedFields,
} from './trace.ts';

export type ProposalStore = Pick<
  EstateStore,
  'listVersions' | 'listProposals' | 'getProposal' | 'getProposalContent'
>;

type RevealEntry = AuditEntry & { revealed?: Omit<AuditedReveal, 'atMs'> | undefined };

/** The clock of a version that has only been proposed. */
const UNWRITTEN_TICK = Number.MAX_SAFE_INTEGER;

/** Returns the secrets that were offered to a repository's files, in proposals of any state. */
export async function readProposedSecretAuthorship(
  store: ProposalStore,
  names: ReadonlySet<string>,
): Promise<ProposedSecretAuthorship> {
  const offers = new Map<string, { isOwn: boolean; atMs: number }>();
  for await (const { author, sealed, createdAtMs: atMs } of iterateProposals(store)) {
    const isOwn = author.tokens.some(({ sub }) => names.has(sub));
    for (const { id } of sealed?.fields ?? []) if (isOwn || !offers.has(id)) offers.set(id, { isOwn, atMs });
  }
  return offers;
}

/**
 * Returns the new secrets in an open proposal that the user may know.
 * @param revealed restricts the result to one pillar, of which the user has seen these fields, or else everything
 */
export async function findKnownSecretsInProposal(
  store: ProposalStore,
  { id, author }: Proposal,
  names: ReadonlySet<string>,
  revealed?: { pid: string; fields: AuditedReveal['fields'] },
): Promise<ExposureFinding[]> {
  const reveals = revealed ? [{ atMs: 0, clock: UNWRITTEN_TICK, fields: revealed.fields }] : [];
  const updatedBy = author.tokens.find(({ sub }) => names.has(sub))?.sub ?? '';
  const findings: ExposureFinding[] = [];
  for await (const { versions, before, after } of readWrites(store, id, revealed?.pid)) {
    const proposed = { ...after, updatedBy };
    const storedIds = new Set(listSecretFieldIds(before));
    const isRewritten = before === undefined || getCiphertext(before) !== getCiphertext(proposed);
    for (const finding of findSecretsKnownToUser([...versions, proposed], names, reveals)) {
      const { ids } = finding.secret;
      const isNew = ids.length === 0 ? isRewritten : ids.some((fieldId) => !storedIds.has(fieldId));
      if (isNew) findings.push({ ...finding, proposal: id });
    }
  }
  return findings;
}

/** Returns the current secrets whose plain value an open proposal shows to every viewer. */
export async function findUnsealedInProposal(
  store: ProposalStore,
  { id }: Proposal,
): Promise<ExposureFinding[]> {
  const findings: ExposureFinding[] = [];
  for await (const { before: pillar, after } of readWrites(store, id)) {
    if (pillar === undefined || pillar.op === 'delete') continue;
    const unsealed = listUnsealedFieldIds(pillar, after);
    for (const secret of listPillarSecrets(pillar)) {
      const isShown =
        secret.ids.length === 0
          ? !isWholeSecret(after)
          : secret.ids.some((fieldId) => unsealed.includes(fieldId));
      if (isShown) findings.push({ pillar, secret, reasons: ['was-plain'] });
    }
  }
  return findings;
}

/** Yields each version that an open proposal would write, with the history of its pillar. */
async function* readWrites(store: ProposalStore, id: string, onlyPid?: string) {
  const content = await store.getProposalContent(id);
  for (const mutation of content === undefined ? [] : parseProposedWrite(content).mutations) {
    const pid = mutation.kind === 'pillar.create' ? mutation.record.pid : getExistingPid(mutation);
    if (pid === undefined || pid !== (onlyPid ?? pid)) continue;
    const versions = await store.listVersions(pid);
    const before = versions.at(-1);
    const draft = computePillarAfter(mutation, before);
    const op = mutation.kind.slice('pillar.'.length);
    if (draft)
      yield {
        versions,
        before,
        after: { ...draft, op, tick: UNWRITTEN_TICK, purged: false } as PillarVersion,
      };
  }
}

/** Returns the secrets that these reveals of one pillar showed, whether they are current or still proposed. */
export async function findRevealedSecrets(
  { store, findMoved }: { store: ProposalStore; findMoved: MovedFieldFinder },
  pid: string,
  names: ReadonlySet<string>,
  entries: readonly RevealEntry[],
): Promise<ExposureFinding[]> {
  const versions = await store.listVersions(pid);
  const findings: ExposureFinding[] = [];
  const reveals: AuditedReveal[] = [];
  for (const { at, uri, revealed } of entries) {
    const atMs = Date.parse(at);
    const fields = revealed?.fields;
    // The search shortens long URIs, which may cut off the proposal.
    const isTruncated = uri.length >= LIMITS.auditSearchChars;
    const id = isTruncated ? '' : new URLSearchParams(uri.split('?')[1]).get('proposal');
    if (id === null) {
      reveals.push({ atMs, ...revealed });
      continue;
    }
    // A proposal may hold the stored secret unchanged, as when it only moves the pillar.
    reveals.push({ atMs, fields });
    const record = isTruncated ? undefined : await store.getProposal(id);
    if (record?.state === 'open')
      findings.push(
        ...(await findKnownSecretsInProposal(store, parseProposal(record), names, { pid, fields })),
      );
    // Without the proposal, any version that was written during its lifetime may be the revealed one.
    const couldBeFromProposal = ({ tick, updatedAtMs }: PillarVersion) =>
      record ? tick === record.tick : Math.abs(updatedAtMs - atMs) <= LIMITS.proposalMs;
    // An apply of files stores a proposed secret without applying the proposal.
    const offeredIds = new Set(record && parseProposal(record).sealed?.fields.map((field) => field.id));
    const hasOfferedSecret = (version: PillarVersion) =>
      offeredIds.size > 0 && listSealedIds(version).some((sealed) => offeredIds.has(sealed.id));
    for (const { tick } of versions.filter(
      (version) => couldBeFromProposal(version) || hasOfferedSecret(version),
    ))
      reveals.push({ atMs, clock: tick, fields });
  }
  findings.push(...findSecretsKnownToUser(versions, names, reveals));
  findings.push(...(await findMoved(traceRemovedFields(versions, names, reveals))));
  return findings.filter(({ reasons }) => reasons.includes('revealed'));
}
