import { isServiceMember } from '@colonnade/contracts';
import type { CollectionRecord, OutboxDraft, TaskRecord, TaskTemplateRecord } from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { getDefinitionKind } from '@colonnade/policies';
import {
  buildCollectionEvent,
  buildEstateEvent,
  buildMasterEvent,
  buildMinionEvent,
  buildTaskEvent,
  buildTemplateEvent,
} from '../estate/estate-events.ts';
import type { RecordChange } from '../estate/pipeline-types.ts';

/**
 * The maximum number of scopes per event, chosen so that they fit in a hook's parameter even with the longest names.
 */
const SCOPES_PER_EVENT = 150;
const MAX_LISTED_TECHNIQUES = 100;

/**
 * Collects an import's events: one for each record other than a pillar, and `estate.imported` for all the pillars
 * together, which lists the changed scopes and may be split into parts. A hundred thousand pillar events would keep
 * every consumer busy for minutes. A consumer that needs details can compile those scopes.
 */
export function createImportEventCollector(importId: string): {
  add(record: RecordChange, event: OutboxDraft | undefined): void;
  buildDrafts(): OutboxDraft[];
} {
  const scopes = new Set<string>();
  const recordEvents: OutboxDraft[] = [];
  let techniques: string[] | undefined = [];
  const pillars = { created: 0n, updated: 0n, deleted: 0n };
  return {
    add(record, event = toEvent(record)) {
      if (event !== undefined) recordEvents.push(event);
      if (record.kind !== 'pillar') return;
      pillars[getChangeVerb(record)] += 1n;
      const sides = [record.before, record.after].filter((side) => side !== undefined);
      for (const side of sides) scopes.add(side.pillarenv);
      const isTechnique = sides.every(
        ({ name, pillarenv }) => pillarenv === BASE_ENV && getDefinitionKind(name) === 'technique',
      );
      if (!isTechnique || techniques?.length === MAX_LISTED_TECHNIQUES) techniques = undefined;
      techniques?.push(record.id);
    },
    buildDrafts() {
      const allScopes = [...scopes];
      const { deleted, ...written } = pillars;
      const partCount = Math.ceil(allScopes.length / SCOPES_PER_EVENT);
      const importEvents = Array.from({ length: partCount }, (_, part) => {
        const partScopes = allScopes.slice(part * SCOPES_PER_EVENT, (part + 1) * SCOPES_PER_EVENT);
        return buildEstateEvent('estate.imported', '/import', {
          import_id: importId,
          part: BigInt(part + 1),
          parts: BigInt(partCount),
          scopes: partScopes,
          pillars: deleted === 0n ? written : { ...pillars },
          ...(techniques && { techniques }),
        });
      });
      return [...recordEvents, ...importEvents];
    },
  };
}

function toEvent(record: RecordChange): OutboxDraft | undefined {
  const { kind, before, after } = record;
  const verb = before === undefined ? 'registered' : 'updated';
  if (kind === 'collection')
    return buildCollectionEvent(
      `collection.${getChangeVerb(record)}`,
      (after ?? before) as CollectionRecord,
      before,
    );
  if (after === undefined) return undefined;
  if (kind === 'master') return buildMasterEvent(`master.${verb}`, after);
  if (kind === 'minion' && !isServiceMember(after)) return buildMinionEvent(`minion.${verb}`, after);
  if (kind === 'template')
    return buildTemplateEvent(`template.${getChangeVerb(record)}`, after as TaskTemplateRecord);
  if (kind === 'task')
    return buildTaskEvent(before ? 'task.state_changed' : 'task.created', after as TaskRecord);
  return undefined;
}

function getChangeVerb({ before, after }: RecordChange): 'created' | 'updated' | 'deleted' {
  return after === undefined ? 'deleted' : before === undefined ? 'created' : 'updated';
}
