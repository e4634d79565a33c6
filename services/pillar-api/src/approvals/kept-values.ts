// A closed proposal keeps the plain part of its pillars for a while, so that its author can propose them again.
import {
  decodeTree,
  ENC_MARKER,
  isWholeSecret,
  joinOutline,
  LIMITS,
  type ProposalView,
  type ProposedPillar,
  readOutline,
  toIsoTime,
  zChangeRow,
} from '@colonnade/contracts';
import {
  isPlainWhereSecret,
  type Mutation,
  type PillarDraft,
  type PillarVersion,
  parseProposedWrite,
  serializeProposedWrite,
  type VersionMetadata,
} from '@colonnade/estate-store';
import { parseValue, type Value } from '@colonnade/value';
import {
  createMarker,
  listSealedFields,
  mapMarkers,
  stripGeneratedState,
  valueToOutline,
} from '@colonnade/value/outline';
import type { Principal } from '../auth/authenticate.ts';
import { createPastTargetLocator } from '../auth/past-targets.ts';
import { createPermissionFilter } from '../auth/rights.ts';
import {
  computePillarAfter,
  getExistingPid,
  getNewValue,
  getWrittenPid,
} from '../effects/simulate-mutations.ts';
import type { Estate } from '../estate/estate.ts';
import { limitChangeRows } from '../git/change-rows.ts';
import { describeChangesFromBase } from './outdated.ts';
import type { Proposal } from './proposal.ts';

type Store = Estate['store'];
type Write = { mutation: Mutation; base: PillarVersion | undefined; after: PillarDraft | undefined };

const MAX_PILLARS = 100;
const VERSIONS_PER_QUERY = 100;

export function computeKeptUntilMs({ ended, expiresAtMs }: Proposal): number {
  return (ended?.atMs ?? expiresAtMs) + LIMITS.closedProposalMs;
}

/** Returns the content that an open proposal keeps when it is closed: its pillars, without any ciphertext. */
export async function buildKeptContent(
  store: Store,
  { id, since = 0 }: Proposal,
): Promise<string | undefined> {
  const text = await store.getProposalContent(id);
  if (text === undefined) return undefined;
  const secretsByScope = new Map<string, Promise<VersionMetadata[]>>();
  const listRecentSecrets = (scope: string) =>
    secretsByScope.getOrInsertComputed(scope, () => listSecretVersionsAfter(store, scope, since));
  const mutations: Mutation[] = [];
  for (const mutation of parseProposedWrite(text).mutations)
    if (getWrittenPid(mutation) !== undefined && !(await showsSecret(store, mutation, listRecentSecrets)))
      mutations.push(withoutCiphertext(mutation));
  return serializeProposedWrite({ mutations, events: [] });
}

/**
 * Whether the mutation has a plain value where the estate has a secret, or had one while the proposal was open. Closing
 * it must end that exposure.
 */
async function showsSecret(
  store: Store,
  mutation: Mutation,
  listRecentSecrets: (scope: string) => Promise<VersionMetadata[]>,
): Promise<boolean> {
  const pid = getExistingPid(mutation);
  const own = pid === undefined ? undefined : await store.getVersion(pid);
  const after = computePillarAfter(mutation, own);
  if (after === undefined) return false;
  const isShown = (version: PillarDraft | undefined) =>
    version !== undefined && isPlainWhereSecret(after, version);
  // Another pillar may have taken the place.
  const rival = await store.findPillar(after.tgtType, after.tgtId, after.name, after.pillarenv);
  if ([own, rival, await readBase(store, mutation)].some(isShown)) return true;
  for (const version of await listRecentSecrets(after.pillarenv)) {
    const isInPlace = version.pillarenv === after.pillarenv && version.name === after.name;
    if ((isInPlace || version.pid === pid) && isShown(await store.getVersion(version.pid, version.tick)))
      return true;
  }
  return false;
}

async function listSecretVersionsAfter(
  store: Store,
  scope: string,
  tick: number,
): Promise<VersionMetadata[]> {
  const versions: VersionMetadata[] = [];
  for (let after: VersionMetadata | undefined; ;) {
    const page = await store.listNewestChanges([scope], { after, limit: VERSIONS_PER_QUERY });
    const recent = page.filter((version) => version.tick > tick);
    versions.push(...recent.filter(({ isSecret }) => isSecret));
    if (recent.length < VERSIONS_PER_QUERY) return versions;
    after = recent.at(-1);
  }
}

function withoutCiphertext(mutation: Mutation): Mutation {
  const stored = getNewValue(mutation);
  const outline = readOutline(stored);
  const isEncrypted = typeof stored === 'object' && stored !== null && ENC_MARKER in stored;
  if (!isEncrypted) return mutation;
  const value = outline ? joinOutline({ [ENC_MARKER]: null }, outline) : null;
  return (
    'record' in mutation ? { ...mutation, record: { ...mutation.record, value } } : { ...mutation, value }
  ) as Mutation;
}

/**
 * Returns the pillars of an open proposal, or all that a closed one has kept. Earlier values come from the history.
 * @param isShared whether the caller's team may read all of its records
 */
export async function readProposedValues(
  store: Store,
  principal: Principal,
  proposal: Proposal,
  { isShared, mayErase }: { isShared: boolean; mayErase: boolean },
): Promise<Pick<ProposalView, 'kept' | 'pillars'>> {
  const { id, state, trace } = proposal;
  const untilMs = computeKeptUntilMs(proposal);
  const isKept = state === 'closed' && untilMs > Date.now();
  const text = await (isKept ? store.getKeptProposalContent(id) : store.getProposalContent(id));
  if (text === undefined) return {};
  const canReadEstate = principal.access.estateWide.has('estate:read');
  const canReadAll = isShared || canReadEstate;
  const canRead = await createPermissionFilter(principal, 'estate:read');
  const pastTargets = createPastTargetLocator(store, principal);
  const allMutations = parseProposedWrite(text).mutations.filter((mutation) => getWrittenPid(mutation));
  const writes: Write[] = [];
  for (const mutation of allMutations.slice(0, isKept ? undefined : MAX_PILLARS)) {
    const base = await readBase(store, mutation);
    const after = computePillarAfter(mutation, base);
    const places = canReadAll ? [] : [base && (await pastTargets.locateVersion(base)), after];
    if (places.every((place) => place === undefined || canRead(place)))
      writes.push({ mutation, base, after });
  }
  const pillars = writes.slice(0, MAX_PILLARS).flatMap((write) => toProposedPillar(write, isKept));
  if (!isKept) return { pillars };

  const content = { mutations: writes.map(({ mutation }) => mutation), events: [], isForced: false };
  const rows = [
    ...(canReadAll ? (trace?.rows ?? []).map((row) => decodeTree(zChangeRow, parseValue(row))) : []),
    ...(await describeChangesFromBase(store, content, canReadEstate)),
  ];
  // Still name the changes whose values are unavailable.
  const getKey = ({ kind, scope, path }: Proposal['changes'][number]) => `${kind}\0${scope}\0${path}`;
  const keys = new Set(rows.map(getKey));
  const namedRows = proposal.changes.filter((change) => !keys.has(getKey(change)));
  const { changes } = limitChangeRows([...rows, ...namedRows.map((row) => ({ ...row, secret: false }))]);
  const total = Math.max(proposal.changes.length + proposal.changesMore, rows.length + namedRows.length);
  const kept = { until: toIsoTime(untilMs), changes, changes_more: total - changes.length };
  return { kept: { ...kept, may_erase: mayErase }, pillars };
}

/** Returns the version that a mutation was based on, unless the history has lost its value. */
async function readBase(store: Store, mutation: Mutation): Promise<PillarVersion | undefined> {
  const pid = getExistingPid(mutation);
  const tick = 'expectTick' in mutation ? mutation.expectTick : undefined;
  const base = pid === undefined || tick === undefined ? undefined : await store.getVersion(pid, tick);
  return base?.purged ? undefined : base;
}

function toProposedPillar({ mutation, base, after }: Write, withValue: boolean): ProposedPillar[] {
  const pillar = base ?? after;
  if (pillar === undefined) return [];
  const identity = { pid: getExistingPid(mutation), pillarenv: pillar.pillarenv, name: pillar.name };
  const setsValue = mutation.kind === 'pillar.create' || mutation.kind === 'pillar.update';
  if (!withValue || !setsValue || after === undefined || 'deferred' in mutation) return [identity];
  const previous = base && { ...toContent(base), clock: base.tick };
  const { outline, hidden } = toContent(after);
  const proposed = { outline: emptyNewSecrets(outline, previous?.outline ?? null), hidden };
  return [{ ...identity, proposed: { ...proposed, is_secret: isWholeSecret(after), base: previous } }];
}

function toContent({ value, isSecret }: PillarDraft): { outline: Value; hidden: boolean } {
  const stored = readOutline(value);
  if (stored !== undefined) return { outline: stripGeneratedState(stored.value), hidden: stored.hidden };
  return { outline: isSecret ? null : valueToOutline(value), hidden: false };
}

function emptyNewSecrets(outline: Value, base: Value): Value {
  const storedIds = new Set(listSealedFields(base).map(({ id }) => id));
  return mapMarkers(outline, ({ tag, marker }) =>
    tag === '!sealed' && !listSealedFields(marker).some(({ id }) => storedIds.has(id))
      ? createMarker('!secret', null)
      : marker,
  );
}
