import { LIMITS, type MergeWarning } from '@colonnade/contracts';
import type { EstateStore, Mutation, OutboxDraft, WriteBatchResult } from '@colonnade/estate-store';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import type { Principal } from '../auth/authenticate.ts';
import type { BulkStage, ChangeEvaluation, ChangeRequest, RecordChange } from './pipeline-types.ts';

/** Mutations that affect no minion's pillar and that protections never hold. */
export type BookkeepingMutation = Extract<
  Mutation,
  { kind: `${'token' | 'service' | 'proposal' | 'vetoHook'}.${string}` }
>;

export type CommittedWrite = WriteBatchResult & { atMs: number };

/** The routes' interface to the estate, implemented in pipeline/submit.ts. */
export type Estate = {
  store: Omit<EstateStore, 'write' | 'stageImport' | 'applyImport' | 'swapSealed' | keyof AsyncDisposable>;
  incarnation(): Promise<string>;
  /**
   * Runs a change through the whole pipeline and commits it in one transaction.
   * @param change pass a function to rebuild the change whenever another write modifies a record that it read
   * @throws the errors of `ApprovalGate`; ColonnadeError if a check rejects the change
   */
  submit(
    change: ChangeRequest | (() => Promise<ChangeRequest>),
  ): Promise<CommittedWrite & { warnings: string[] }>;
  /** Runs the pipeline up to the gate, and returns problems instead of throwing them. */
  preview(change: ChangeRequest): Promise<ChangeEvaluation>;
  /** Opens a stage for a bulk change, which is staged in batches and then submitted. */
  openStage(): BulkStage;
  /**
   * Runs the checks of records on one record. Bulk planners call this as they read each one.
   * @throws ColonnadeError if a check rejects the record
   */
  checkRecord(
    context: Pick<ChangeRequest, 'door' | 'actor'> & {
      principal: Principal;
      findPillar: EstateStore['findPillar'];
    },
    record: RecordChange,
  ): Promise<MergeWarning[]>;
  write(batch: {
    by: string;
    mutations: readonly BookkeepingMutation[];
    events?: readonly OutboxDraft[];
  }): Promise<CommittedWrite>;
};

type Page = { after: string | undefined; limit: number };

/** Yields every row of a paginated store listing. The list may change between pages. */
export async function* iterateRows<T>(
  readPage: (page: Page) => Promise<{ rows: readonly T[]; next: string | undefined }>,
): AsyncGenerator<T> {
  let after: string | undefined;
  do {
    const { rows, next } = await readPage({ after, limit: LIMITS.pageRows });
    for (const row of rows) {
      yield row;
      await yieldIfBusy();
    }
    after = next;
  } while (after !== undefined);
}
