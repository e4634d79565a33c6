import type { ChangedObject } from '@colonnade/audit';
import { LIMITS } from '@colonnade/contracts';
import type { ImportChange } from '@colonnade/estate-store';
import type { ChangeEntryPoint, ProposableWrite, RecordChange } from '../estate/pipeline-types.ts';
import { createImportEventCollector } from './import-events.ts';
import type { PlannedRecord } from './planned-record.ts';

/**
 * Collects staged changes, up to the number that a proposal can hold. Rule-based memberships and unchanged scopes are
 * omitted, because they are recomputed when the proposal is applied.
 */
export function createProposalCollector(importId: string) {
  const mutations: ImportChange[] = [];
  const records: RecordChange[] = [];
  const staged: ChangedObject[] = [];
  const events = createImportEventCollector(importId);
  let bytes = 0;
  let more = 0;
  return {
    addUnaudited(changes: readonly ImportChange[]): void {
      mutations.push(...changes.filter(({ kind }) => kind !== 'scope.requireSharedUnchanged'));
    },
    add({ change, event }: PlannedRecord, record: RecordChange, audited: ChangedObject, size: number): void {
      bytes += size - LIMITS.importChangeBytes;
      if (staged.length === LIMITS.proposalChanges || bytes > LIMITS.proposalBytes) {
        more += 1;
        return;
      }
      mutations.push(change as ImportChange);
      records.push(record);
      events.add(record, event);
      staged.push(audited);
    },
    read: (door: ChangeEntryPoint, isForced: boolean): ProposableWrite => ({
      content: {
        mutations,
        events: events.buildDrafts(),
        staged,
        door,
        isForced,
      },
      records,
      more,
    }),
  };
}
