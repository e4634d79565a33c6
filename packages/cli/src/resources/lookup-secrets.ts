// Adapts the commands for pillars and collections to the secrets that a pillar tree looks up.
import type { OperationResponse } from '@colonnade/api-client';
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

export const LOOKUP_LOSS = 'minions may lose a secret that they look up';

/** pillar-api encrypts every lookup secret, so its value is read as with --secret: without an echo, and as it is typed. */
export function withLookupInput(name: string, options: CreateOptions): CreateOptions {
  const isInline = listContentOptions(options).some(
    (option) => option === 'value' || option in MARKER_OPTIONS,
  );
  return getLookupName(name) === undefined || isInline ? options : { ...options, hidden: true, secret: true };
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
  const collections = [...(mayHaveOwn ? [{ id }] : []), ...ancestors];
  if (collections.length === 0) return undefined;
  const secrets = await listPrefixedPillars(session, { tgt_type: 'collection' });
  return describeLookupRisk(secrets.filter(({ tgt_id }) => collections.some(({ id }) => id === tgt_id)));
}

/** A collection takes its own secrets along when it moves, but leaves those of its former ancestors behind. */
export async function describeMoveLookupRisk(
  session: Session,
  { ancestors }: OperationResponse<'GET /collections/:id'>,
  parent: string | undefined,
): Promise<string | undefined> {
  const leftIds = new Set(
    ancestors.slice(ancestors.findIndex(({ id }) => id === parent) + 1).map(({ id }) => id),
  );
  if (leftIds.size === 0) return undefined;
  // The answer decides whether the move needs a confirmation, so a failed search stops it.
  const api = session.api();
  const search = searchPillars(api, { tgt_type: 'collection', name_prefix: LOOKUP_PILLAR_PREFIX });
  const pillars = (await Array.fromAsync(search)).filter(({ tgt_id }) => leftIds.has(tgt_id));
  if (pillars.length === 0 || parent === undefined) return describeLookupRisk(pillars);
  const kept = (await api.tryCall('GET /collections/:id', { params: { id: parent } }))?.ancestors ?? [];
  return describeLookupRisk(pillars.filter(({ tgt_id }) => !kept.some(({ id }) => id === tgt_id)));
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
