import { BOOTSTRAP_SUB, type SignInSettings, type TargetPlace } from '@colonnade/contracts';
import {
  listApprovalExemptUsers,
  type PillarDraft,
  type PillarRecord,
  type ProtectionRecord,
} from '@colonnade/estate-store';
import { stringifyCanonical } from '@colonnade/value';
import { describeFieldPath } from '@colonnade/value/outline';
import { isSignIn, isTokenLive } from '../auth/api-token.ts';
import { getTokenHolder } from '../auth/person.ts';
import { reachesMinions } from '../effects/simulate-mutations.ts';
import { describePillarenv } from '../estate/describe-pillarenv.ts';
import type { Estate } from '../estate/estate.ts';
import { filterChangesByKind, type KeptPillars, type RecordChange } from '../estate/pipeline-types.ts';
import { WITHHELD_PROTECTION } from '../estate/protection-visibility.ts';
import { listRecipeSources } from '../generated-values/slots.ts';
import { isPathInsideList, toPillarFileForm } from '../git/file-form.ts';
import { listSecretSupplierNames } from '../git/file-secrets.ts';
import { describeKeptPillars } from '../git/kept-pillars.ts';
import { getFieldAt, getSecretId, listSecretMarkers } from '../git/secret-markers.ts';
import { hasEnoughApprovals } from './apply.ts';
import { withApproverGroups } from './approver-groups.ts';
import { findTeamOnlyApprovers, withConcernedTeams } from './approver-roles.ts';
import { describeCoverageChange } from './coverage.ts';
import { checkNamedUsers } from './named-users.ts';
import { getNameIfCredentialAccepted, hasApproverGroup, isInApproverGroup } from './people.ts';
import type { PlannedProposal } from './plan.ts';
import type { Proposal } from './proposal.ts';
import type { Reviewer } from './rights.ts';
import {
  describeUnreviewable,
  describeUnreviewableToTeam,
  findReviewableProtections,
} from './team-review.ts';

// Warnings that a reviewer needs in addition to the changes and their effects.

type Deps = { estate: Estate; signInSettings: SignInSettings | undefined };

const GENERATED_NOTE = 'Minions may get new generated values, and the effects do not show all of them.';
const TASKS_NOTE = 'The effects do not show the pillars of tasks and templates.';
const MOVE_NOTE =
  'This moves secrets, so only a user who may reveal all secrets can apply it. Check who will receive them.';
const TEAM_MOVE_NOTE =
  'This moves secrets, so only a user who may reveal them, and all that they refer to, can apply it. Check who will receive them.';
const PURGE_NOTE = 'A purge permanently removes the pillar and its whole history. It cannot be undone.';
const HISTORY_PURGE_NOTE =
  "Encrypting a plain field permanently removes the earlier values from the pillar's history.";

/** @param canRead set for a team, which gets no warnings about other people's roles */
export async function buildProposalNotes(
  deps: Deps,
  { fileSecrets, kept, planned, renames, repository }: Proposal,
  records: readonly RecordChange[],
  canRead?: (place: TargetPlace) => boolean,
): Promise<string[]> {
  const { store } = deps.estate;
  const notes = new Set([...(renames ?? []), ...(await buildKeptNotes(store, kept, canRead))]);
  const moveNote = canRead === undefined ? MOVE_NOTE : TEAM_MOVE_NOTE;
  for (const name of listSecretSupplierNames(fileSecrets))
    notes.add(`${name} supplied a secret, and so counts as an author and cannot approve.`);
  for (const { kind, id, before, after } of records) {
    if (kind === 'authority')
      notes.add('All certificates from this CA will be reissued. The effects do not show this.');
    if (kind !== 'protection') continue;
    for (const note of await describeCoverageChange(store, id, before, after, canRead)) notes.add(note);
    const createdTick = before?.createdTick ?? Number.POSITIVE_INFINITY;
    for (const note of after ? await buildProtectionNotes(deps, { ...after, createdTick }) : [])
      notes.add(note);
    if (after === undefined || canRead !== undefined) continue;
    const users = await withConcernedTeams(store, after, deps.signInSettings);
    for (const warning of checkNamedUsers(users, await store.listTokens(), deps.signInSettings))
      notes.add(`Warning: ${warning}`);
  }
  for (const { before, after, deferred, isPurged, purgesHistory } of filterChangesByKind(records, 'pillar')) {
    const pillar = after ?? before;
    if (isPurged) notes.add(PURGE_NOTE);
    if (purgesHistory) notes.add(HISTORY_PURGE_NOTE);
    if (deferred !== undefined)
      notes.add(deferred.step === 'move' ? moveNote : buildUnsealNote(deferred.except ?? []));
    else if (repository !== undefined && before && after)
      for (const note of buildPlainValueNotes(before, after)) notes.add(note);
    if (!collectRecipes(pillar, fileSecrets?.reused).isSubsetOf(collectRecipes(before)))
      notes.add(GENERATED_NOTE);
    if (pillar !== undefined && !reachesMinions(pillar))
      notes.add(pillar.tgtType === 'minion' ? GENERATED_NOTE : TASKS_NOTE);
  }
  if (planned !== undefined) notes.add(`The author's plan had the digest ${planned.split(' ')[0]}.`);
  return [...notes];
}

/** Reads the pillars again, because they may have been deleted since, or moved out of a team's sight. */
async function buildKeptNotes(
  store: Estate['store'],
  kept: KeptPillars | undefined,
  canRead?: (place: TargetPlace) => boolean,
): Promise<string[]> {
  if (kept === undefined) return [];
  const pillars = await Promise.all(kept.pids.map((pid) => store.getPillar(pid)));
  const visible = pillars.flatMap((pillar) => (pillar && (canRead?.(pillar) ?? true) ? pillar : []));
  return describeKeptPillars(visible, canRead === undefined ? kept.more : 0);
}

/** Says which protections can't be approved by the caller's team or, for other callers, by any of their approvers. */
export async function buildUnreviewableNotes(
  { estate: { store }, signInSettings }: Deps,
  { needs, outcome }: PlannedProposal,
  reviewer: Reviewer,
): Promise<string[]> {
  const waiting = needs.filter((need) => !hasEnoughApprovals(need)).map(({ protection }) => protection);
  const { reviewable } = reviewer;
  if (reviewable !== undefined)
    return waiting
      .filter((protection) => protection !== WITHHELD_PROTECTION && !reviewable.has(protection.id))
      .map((protection) => `Warning: ${describeUnreviewableToTeam(protection, reviewer)}.`);
  if (signInSettings?.teams === undefined || waiting.length === 0) return [];
  const tokens = await store.listTokens();
  const notes: string[] = [];
  for (const protection of waiting) {
    const approvers = findTeamOnlyApprovers(protection, tokens, signInSettings);
    let isStuck = approvers.length > 0;
    for (const teams of approvers)
      isStuck &&= !(await findReviewableProtections(store, teams, outcome)).reviewable.has(protection.id);
    if (isStuck) notes.push(`Warning: ${describeUnreviewable(protection, "its approvers' teams")}.`);
  }
  return notes;
}

/** Lists are skipped, because removing a secret from a list also moves a plain item into its position. */
function buildPlainValueNotes(before: PillarDraft, after: PillarDraft): string[] {
  const { form } = toPillarFileForm(after);
  return listSecretMarkers(toPillarFileForm(before).form)
    .filter(({ path }) => !isPathInsideList(path) && typeof (getFieldAt(form, path) ?? null) !== 'object')
    .map(
      ({ path }) =>
        `${describeFieldPath(path, before.name)} in ${describePillarenv(before.pillarenv)} replaces a secret with a plain value. It will be stored unencrypted, and stays in git's history.`,
    );
}

function buildUnsealNote(except: readonly string[]): string {
  const exceptClause = except.length === 0 ? '' : `, except ${except.join(', ')},`;
  return `Applying this shows the secret${exceptClause} to everyone who can read the estate. Minions keep getting the same value. Only a user who may reveal it can apply the proposal.`;
}

/** Returns a pillar's recipes as text. The text includes the state, so a rotated value counts as a new recipe. */
function collectRecipes(pillar: PillarDraft | undefined, except: readonly string[] = []): Set<string> {
  const markers = pillar ? listRecipeSources(pillar as PillarRecord).map(({ marker }) => marker) : [];
  return new Set(
    markers
      .filter((marker) => !except.includes(getSecretId(marker)))
      .map((marker) => stringifyCanonical(marker)),
  );
}

/**
 * Lists the existing tokens for the users that a protection names, because an admin may have created them in advance.
 */
export async function buildProtectionNotes(
  { estate, signInSettings }: Deps,
  protection: Omit<ProtectionRecord, 'tick'>,
): Promise<string[]> {
  const { approvers, approverGroups, approvals, trusted, onCall } = protection;
  const hasSignIn = signInSettings?.people !== undefined;
  const names = new Set([...(hasSignIn ? [] : approvers), ...listApprovalExemptUsers(protection), ...onCall]);
  const allTokens = await estate.store.listTokens();
  const tokens = allTokens.filter((token) => !isSignIn(token) && isTokenLive(token, Date.now()));
  const notes = tokens.flatMap((token) => {
    const holder = withApproverGroups(getTokenHolder(token), token, signInSettings);
    const isNamed = names.has(token.sub) || protection.tokens.includes(token.id);
    if (!isNamed && !hasApproverGroup(protection, holder)) return [];
    const creatorSuffix = holder.tokens[1] === undefined ? '' : ` (created by ${holder.tokens[1].sub})`;
    const counts = isNamed
      ? getNameIfCredentialAccepted(protection, holder) !== undefined
      : isInApproverGroup(protection, holder);
    const status = counts
      ? `counts as ${token.sub}`
      : `does not count as ${token.sub} until the protection lists it`;
    return `Token ${token.id}${creatorSuffix} ${status}.`;
  });
  for (const name of hasSignIn ? [] : names.difference(new Set(tokens.map(({ sub }) => sub))))
    notes.push(
      `No token is named ${name}. If one is created later, it does not count until the protection lists it.`,
    );
  if (hasSignIn && tokens.some(({ sub }) => sub === BOOTSTRAP_SUB))
    notes.push(
      'An admin who holds the bootstrap token can propose with it and then approve under their own name. Retire the token.',
    );
  for (const name of trusted.filter((entry) => !entry.includes(':')))
    notes.push(
      `${name} is trusted with tasks, inventories and deletions, and deleting a minion takes it out of the protection. Grant only what is needed, such as ${name}:inventories.`,
    );
  if (findTeamOnlyApprovers(protection, allTokens, signInSettings).length > 0)
    notes.push(
      "Its approvers can't approve a change that their teams may not read, such as another collection's rule. Add an approver who can read the whole estate.",
    );
  if (approvals === approvers.length && approverGroups === undefined)
    notes.push(
      approvers.length === 1
        ? `${approvers[0]} is the only approver, so a proposal made by ${approvers[0]} or by CI can never be applied. Add a second approver.`
        : 'The protection requires approval from every approver, so a proposal made by an approver or by CI can never be applied.',
    );
  return notes;
}
