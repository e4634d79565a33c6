import type { Bus } from '@colonnade/bus';
import { type CallContext, ColonnadeError, LIMITS, remainingMs, shortenList } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore, PillarRecord, PillarVersion } from '@colonnade/estate-store';
import { searchAudit } from '../audit/search.ts';
import { findPersonCredentials, isTokenNamedAfter } from '../auth/person.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { isMinionGeneratedPillar } from '../generated-values/slots.ts';
import { describeLeftBehind, LEFT_BEHIND_FILTER, type LeftBehindStore } from './left-behind.ts';
import { createMovedFieldFinder, type MovedFieldFinder } from './moved-fields.ts';
import { createPlainValueTracer, type PlainValueTracer } from './plain-elsewhere.ts';
import {
  findKnownSecretsInProposal,
  findRevealedSecrets,
  findUnsealedInProposal,
  type ProposalStore,
  readProposedSecretAuthorship,
} from './proposal-exposure.ts';
import { describeAuditGaps, type ExposureResults, mergeFindings } from './secrets.ts';
import {
  type AuditedReveal,
  findSecretsKnownToUser,
  type ProposedSecretAuthorship,
  traceRemovedFields,
} from './trace.ts';
import {
  formatUserExposureCursor,
  parseUserExposureCursor,
  USER_SEARCH_STAGES,
  type UserExposureCursor,
} from './user-cursor.ts';

type Deps = {
  store: ProposalStore &
    LeftBehindStore &
    Pick<
      EstateStore,
      'listPillars' | 'listDeleted' | 'listOutlines' | 'listTokens' | 'filterEverOutlined' | 'pickPillars'
    >;
  bus: Pick<Bus, 'request'>;
  call: CallContext;
};
type AuditSearch = Parameters<typeof searchAudit>[1];
type AuditPage = Awaited<ReturnType<typeof searchAudit>>;

/** One request's share of the search. The stages add to `results`, and move `position` forward. */
type Search = Deps & {
  user: string;
  tokens: readonly ApiTokenRecord[];
  /** The user's own names, and those on the tokens that they created. */
  names: Set<string>;
  offers?: ProposedSecretAuthorship;
  plainValues: PlainValueTracer;
  findMoved: MovedFieldFinder;
  position: UserExposureCursor;
  results: Omit<ExposureResults, 'next'>;
};

/** Reads one step, starting at `position.after`, and returns where its stage continues. */
type Stage = (search: Search) => Promise<string | undefined>;

const TARGETS = ['root', 'collection', 'minion', 'task', 'task_tpl'] as const;
/** The number of pillars or audit records per step. Each may require a history read. */
const STEP_SIZE = 100;
/** Names that are known only from the audit log are stored in the cursor, whose length is limited. */
const MAX_CARRIED_BYTES = 400;
const MAX_LISTED_NAMES = 20;

const STAGE_READERS: Record<UserExposureCursor['stage'], Stage> = {
  tokens: readCreatedTokens,
  reveals: readReveals,
  unseals: readUnseals,
  pillars: readHistories,
  deleted: readDeleted,
  proposals: readProposals,
  services: readLeftBehind,
  masters: readLeftBehind,
  repositories: readLeftBehind,
  records: warnIfUnknown,
};

/**
 * Returns one page of the secrets that a user may know. A page ends once half of the request's time is spent.
 * @throws ColonnadeError `unprocessable` for an invalid cursor | `unavailable`
 */
export async function findUserExposure(
  deps: Deps,
  user: string,
  cursor: string | undefined,
): Promise<ExposureResults> {
  const reservedMs = remainingMs(deps.call) / 2;
  const position = parseUserExposureCursor(cursor);
  const results: Search['results'] = { findings: [], limits: [] };
  const search: Search = {
    ...deps,
    user,
    tokens: await deps.store.listTokens(),
    names: new Set<string>(),
    plainValues: createPlainValueTracer(deps.store, (versions, reveals) =>
      tracePillar(search, versions, reveals),
    ),
    findMoved: createMovedFieldFinder(deps.store),
    position,
    results,
  };
  for (const name of [user, ...position.carried]) addAliases(search, name);
  const buildPage = (next: string | undefined) => ({
    findings: mergeFindings(results.findings),
    limits: [...new Set(results.limits)],
    next,
  });
  do {
    position.after = await STAGE_READERS[position.stage](search);
    if (position.after !== undefined) continue;
    // The log is read newest first, so a name that was found late may have created tokens in records already passed.
    const stage = position.hasGrown
      ? position.stage
      : USER_SEARCH_STAGES[USER_SEARCH_STAGES.indexOf(position.stage) + 1];
    if (stage === undefined) return buildPage(undefined);
    Object.assign(position, { stage, hasGrown: false });
  } while (remainingMs(deps.call) >= reservedMs && results.findings.length < LIMITS.pageRows);
  return buildPage(formatUserExposureCursor(position));
}

function addAliases({ tokens, names, position }: Search, name: string): void {
  const person = findPersonCredentials(name, tokens);
  const credentials = [...person.signIns, ...person.apiTokens];
  for (const alias of [name, ...person.names, ...credentials.map(({ sub }) => sub)]) names.add(alias);
  // `token/ann` is no proof that anyone goes by `ann@example.com`.
  const isGuess = ({ sub }: ApiTokenRecord) => name.includes('@') && isTokenNamedAfter(sub, person.names);
  position.isKnown ||= person.identities.length > 0 || !credentials.every(isGuess);
}

/** Finds the tokens that the user created and that have since been deleted. */
async function readCreatedTokens(search: Search): Promise<string | undefined> {
  const { user, tokens, names, position, results } = search;
  const page = await readAudit(search, { resource: 'tokens', verb: 'create', kind: 'change' });
  for (const { user: creator, resource, uid, notes } of page?.items.toReversed() ?? []) {
    if (resource.split('/')[0] !== 'tokens') continue;
    const name = tokens.find(({ id }) => id === uid)?.sub ?? /^user: (.+)$/u.exec(notes?.summary ?? '')?.[1];
    position.isKnown ||= name === user || creator === user;
    if (!(names.has(creator) || isTokenNamedAfter(name, names)) || (name !== undefined && names.has(name)))
      continue;
    if (name === undefined)
      results.limits.push(`${creator} created the token ${uid}, whose name is no longer known.`);
    else if (Buffer.byteLength(JSON.stringify([...position.carried, name])) > MAX_CARRIED_BYTES)
      results.limits.push(
        `${creator} created a token for ${name}, which is not included: run exposure for that user too.`,
      );
    else {
      position.carried.push(name);
      position.hasGrown = true;
      addAliases(search, name);
    }
  }
  return page?.next;
}

async function readReveals(search: Search): Promise<string | undefined> {
  const { user, names, results } = search;
  const page = await readAudit(search, {
    resource: 'pillars/reveal',
    ...(names.size === 1 && { user }),
  });
  if (page === undefined) return undefined;
  const reveals = page.items.filter((entry) => entry.status === 200 && names.has(entry.user));
  for (const [pid, entries] of Map.groupBy(reveals, ({ uid }) => uid))
    results.findings.push(...(await findRevealedSecrets(search, pid, names, entries)));
  const start = page.kept_since ?? page.complete_since ?? page.oldest ?? 'the start of its oldest file';
  if (page.next === undefined) results.limits.push(`The audit log goes back to ${start}.`);
  return page.next;
}

/**
 * Finds the proposals to unseal that were stored with their plaintext, which every viewer could read. One that is
 * decrypted only when it is applied says so in its record's summary.
 */
async function readUnseals(search: Search): Promise<string | undefined> {
  const page = await readAudit(search, { resource: 'pillars/unseal' });
  const plaintextProposals =
    page?.items.filter(({ status, notes }) => status === 202 && !notes?.summary) ?? [];
  for (const [pid, entries] of Map.groupBy(plaintextProposals, ({ uid }) => uid)) {
    const reveals = entries.map(({ at }): AuditedReveal => ({ atMs: Date.parse(at), why: 'was-plain' }));
    await tracePillar(search, await search.store.listVersions(pid), reveals);
  }
  return page?.next;
}

async function readHistories(search: Search): Promise<string | undefined> {
  const { store, names, plainValues, position, results } = search;
  const { rows, next } = await store.listPillars(
    { tgtTypes: TARGETS },
    { after: position.after, limit: STEP_SIZE },
  );
  const outlined = new Set(await store.filterEverOutlined(rows.map(({ pid }) => pid)));
  for (const pillar of rows) {
    const hasPast = couldHaveLostFields(pillar) && pillar.updatedAtMs !== pillar.createdAtMs;
    // A history without secret fields can only show that the user exists.
    const needsHistory = hasPast && (outlined.has(pillar.pid) || !position.isKnown);
    const versions = pillar.isSecret || needsHistory ? await store.listVersions(pillar.pid) : [];
    position.isKnown ||= [pillar, ...versions].some(
      (version) => names.has(version.updatedBy) || names.has(version.createdBy),
    );
    await plainValues.traceHistory(versions);
    if (pillar.isSecret && couldHaveLostFields(pillar)) await plainValues.traceFormerPlaces(pillar, versions);
    if (pillar.isSecret && versions[0]?.op !== 'create')
      results.limits.push('Retention has removed versions of some secrets, so their authors are unknown.');
  }
  return next;
}

async function readDeleted(search: Search): Promise<string | undefined> {
  const { store, plainValues, position } = search;
  const { rows, next } = await store.listDeleted({}, { after: position.after, limit: STEP_SIZE });
  const pids = await store.filterEverOutlined(rows.filter(couldHaveLostFields).map(({ pid }) => pid));
  for (const pid of pids.toSorted()) await plainValues.traceHistory(await store.listVersions(pid));
  await plainValues.traceSuccessors(rows.filter(couldHaveLostFields));
  return next;
}

/** Only the pillars that a repository's files describe can lose a field to another pillar. */
function couldHaveLostFields(pillar: PillarRecord): boolean {
  return pillar.tgtType !== 'task' && pillar.tgtType !== 'task_tpl' && !isMinionGeneratedPillar(pillar);
}

/** Adds the secrets of one pillar that the user may know, including those that are in another pillar now. */
async function tracePillar(
  search: Search,
  versions: readonly PillarVersion[],
  reveals: readonly AuditedReveal[],
): Promise<void> {
  const { store, names, findMoved, results } = search;
  search.offers ??= await readProposedSecretAuthorship(store, names);
  results.findings.push(...findSecretsKnownToUser(versions, names, reveals, search.offers));
  results.findings.push(...(await findMoved(traceRemovedFields(versions, names, reveals, search.offers))));
}

async function readProposals({ store, user, names, position, results }: Search): Promise<undefined> {
  const openProposals = await readOpenProposals(store);
  for (const proposal of openProposals)
    results.findings.push(...(await findUnsealedInProposal(store, proposal)));
  const ownProposals = openProposals.filter(({ author }) => author.tokens.some(({ sub }) => names.has(sub)));
  for (const proposal of ownProposals)
    results.findings.push(...(await findKnownSecretsInProposal(store, proposal, names)));
  position.isKnown ||= ownProposals.length > 0;
  if (ownProposals.length > 0)
    results.limits.push(
      `These proposals by the user are still open: ${formatNames(ownProposals.map(({ id }) => id))}.`,
    );
  const otherNames = [...names].filter((name) => name !== user);
  if (otherNames.length > 0)
    results.limits.push(
      `The list includes the user's other names and the tokens they created: ${formatNames(otherNames)}.`,
    );
}

/** Each of these stages is named after the resource that it searches for. */
async function readLeftBehind(search: Search): Promise<string | undefined> {
  const { store, names, position, results } = search;
  const page = await readAudit(search, { ...LEFT_BEHIND_FILTER, resource: position.stage });
  results.limits.push(...(await describeLeftBehind(store, page?.items ?? [], names)));
  return page?.next;
}

/** A misspelled name must not look like a user who knows nothing. */
async function warnIfUnknown(search: Search): Promise<string | undefined> {
  const { user, tokens, position, results } = search;
  if (position.isKnown) return undefined;
  const page = await readAudit(search, { user, limit: 1 });
  if (page?.items.length) return undefined;
  if (page?.next !== undefined) return page.next;
  const similar = tokens.find(({ sub }) => sub.toLowerCase().includes(user.toLowerCase()))?.sub;
  const advice =
    similar === undefined ? 'Check the name with "colonnade token list"' : `Did you mean ${similar}?`;
  const unsearched = page === undefined ? ' (the audit log cannot be searched)' : '';
  const reason = `no token, pillar, proposal or audit record names the user ${user}${unsearched}`;
  results.limits.push(`Warning: ${reason}. ${advice}`);
  return undefined;
}

/** Returns undefined if there is no log to search. Other failures may be temporary, and must not shorten the list. */
async function readAudit(
  { bus, call, position: { after }, results }: Search,
  filter: Partial<AuditSearch>,
): Promise<AuditPage | undefined> {
  try {
    const page = await searchAudit(bus, { limit: STEP_SIZE, ...filter, ...(after && { after }) }, call);
    results.limits.push(...describeAuditGaps(page));
    return page;
  } catch (error) {
    if (!(error instanceof ColonnadeError && ['conflict', 'not_found'].includes(error.code))) throw error;
    results.limits.push(`Revealed secrets could not be listed, nor what the user set up: ${error.message}.`);
    return undefined;
  }
}

function formatNames(names: readonly string[]): string {
  return shortenList(names, MAX_LISTED_NAMES).join(', ');
}
