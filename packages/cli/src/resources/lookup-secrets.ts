// Adapts the commands for pillars and collections to the secrets that a pillar tree looks up.
import type { OperationResponse, TypedApiClient } from '@colonnade/api-client';
import {
  describeLookupRisk,
  describeRecentLookups,
  fetchRecentLookups,
  formatBinaryAlternative,
  formatLookupExpression,
  isLookupPillar,
  isLostInRestore,
  LOOKUPS_NEED_AUDITOR,
  type ScopeRestorePreview,
} from '@colonnade/api-client/lookups';
import { getLookupName, getRolePermissions, LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import { canYieldSecret } from '@colonnade/value/outline';
import { describePillar } from '../descriptions/pillars.ts';
import { searchPillars } from '../search-pillars.ts';
import type { Session } from '../session.ts';
import { canAsk } from '../terminal/prompt.ts';
import { awaitOptionalDetails, type RecordDescription } from '../terminal/record-description.ts';
import type { Pillar } from '../terminal/results.ts';
import { formatAgeAndTime } from '../terminal/times.ts';
import { type ContentOptions, listContentOptions, MARKER_OPTIONS } from './outline-input.ts';

type CreateOptions = ContentOptions & { hidden: boolean };

const MAX_LOOKUPS_SHOWN = 20;

/**
 * Adds --hidden and --secret for a new lookup secret, so that forgetting them can't expose it. The prefix was an
 * ordinary name before lookups existed, so a script keeps that meaning until the estate has its first encrypted one.
 */
export async function withLookupDefaults(
  session: Session,
  name: string,
  options: CreateOptions,
): Promise<CreateOptions> {
  if (getLookupName(name) === undefined) return options;
  // A value on the command line is never a secret. pillar-api warns that it isn't encrypted.
  if (options.hidden && options.value !== undefined) return options;
  const contentOptions = listContentOptions(options);
  const isPrompted = canAsk() && contentOptions.every((option) => option === 'secret' || option === 'as');
  if (isPrompted || (await hasEncryptedLookupSecrets(session.api()))) {
    const isMarker = contentOptions.some((option) => option in MARKER_OPTIONS);
    return { ...options, hidden: true, secret: options.secret || !isMarker };
  }
  return options;
}

/** For a script, which doesn't request the description of a write that carries pillar-api's own warning. */
export function warnIfExposedLookupSecret({ out, isHumanReadable }: Session, pillar: Pillar): void {
  if (isHumanReadable || getLookupName(pillar.name) === undefined) return;
  if (pillar.hidden && canYieldSecret(pillar.outline ?? null)) return;
  const exposure = pillar.hidden
    ? 'is not encrypted'
    : 'is not hidden, so every minion in its scope receives it';
  out.note(
    `warning: ${pillar.name} ${exposure}. If it is a secret for colonnade.secret, delete it, and create it again with --secret --hidden, or with --generate and --hidden`,
  );
}

async function hasEncryptedLookupSecrets(api: TypedApiClient): Promise<boolean> {
  for await (const pillar of searchPillars(api, { name_prefix: LOOKUP_PILLAR_PREFIX }))
    if (isLookupPillar(pillar) && canYieldSecret(pillar.outline ?? null)) return true;
  return false;
}

export async function describePillarWithLookups(
  pillar: Pillar,
  session: Session,
): Promise<RecordDescription> {
  const description = describePillar(pillar);
  if (!isLookupPillar(pillar)) return description;
  const { summary, minions } = await readLookups(session, pillar.pid);
  const rows = minions
    .slice(0, MAX_LOOKUPS_SHOWN)
    .map(({ master, id, at }) => ({ MASTER: master, MINION: id, 'LAST LOOKUP': formatAgeAndTime(at) }));
  const binaryExpression = formatBinaryAlternative(pillar.name, pillar.outline);
  return {
    fields: { ...description.fields, lookups: summary },
    blocks: {
      ...description.blocks,
      'in a pillar file': formatLookupExpression(pillar.name, pillar.outline),
      ...(binaryExpression && { 'if it is binary': binaryExpression }),
    },
    tables: [rows],
  };
}

export async function describePillarLookupRisk(
  session: Session,
  pillar: Pillar,
): Promise<string | undefined> {
  const risk = describeLookupRisk([pillar]);
  return risk && `${risk} ${(await readLookups(session, pillar.pid)).summary}`;
}

/** Describes the lookup secrets that minions get through a collection's rule, including those of its ancestors. */
export async function describeCollectionLookupRisk(
  session: Session,
  { id, rule, ancestors = [], pillars = [], pillars_more }: OperationResponse<'GET /collections/:id'>,
): Promise<string | undefined> {
  if (rule === undefined || !canAsk()) return undefined;
  const mayHaveOwn = pillars_more || pillars.some(({ name }) => getLookupName(name) !== undefined);
  return await describeRiskInCollections(session, [...(mayHaveOwn ? [{ id }] : []), ...ancestors]);
}

/** A collection takes its own secrets along when it moves, but leaves those of its former ancestors behind. */
export async function describeMoveLookupRisk(
  session: Session,
  { ancestors }: OperationResponse<'GET /collections/:id'>,
  parent: string | undefined,
): Promise<string | undefined> {
  if (!canAsk()) return undefined;
  return await describeRiskInCollections(
    session,
    ancestors.slice(ancestors.findIndex(({ id }) => id === parent) + 1),
  );
}

/** A restore's preview doesn't say which pillars are hidden, or what they are named now, so this looks them up. */
export async function describeRestoreLookupRisk(
  session: Session,
  preview: ScopeRestorePreview,
): Promise<string | undefined> {
  const mayDelete = preview.delete.some(({ name }) => getLookupName(name) !== undefined);
  if (!mayDelete && (preview.update.length === 0 || !canAsk())) return undefined;
  const pillars = await listPrefixedPillars(session);
  return describeLookupRisk(pillars.filter((pillar) => isLostInRestore(pillar, preview)));
}

async function listPrefixedPillars(session: Session, filter: { tgt_type?: 'collection' } = {}) {
  const search = searchPillars(session.api(), { ...filter, name_prefix: LOOKUP_PILLAR_PREFIX });
  return (await awaitOptionalDetails(session.out, 'lookup secrets', Array.fromAsync(search))) ?? [];
}

async function describeRiskInCollections(session: Session, collections: readonly { id: string }[]) {
  if (collections.length === 0) return undefined;
  const pillars = await listPrefixedPillars(session, { tgt_type: 'collection' });
  return describeLookupRisk(pillars.filter(({ tgt_id }) => collections.some(({ id }) => id === tgt_id)));
}

async function readLookups(session: Session, pid: string) {
  const api = session.api();
  // Check the role first, because a refused search would show up in the audit log as a denial.
  const { roles } = await api.call('GET /whoami');
  if (!getRolePermissions(roles).has('audit:read')) return { summary: LOOKUPS_NEED_AUDITOR, minions: [] };
  const search = fetchRecentLookups(pid, (query) => api.call('GET /audit', { query }));
  const lookups = await awaitOptionalDetails(session.out, 'who looked it up', search);
  if (lookups === undefined) return { summary: 'The audit log could not be searched.', minions: [] };
  return { summary: describeRecentLookups(lookups), minions: lookups.minions };
}
