import { LIMITS } from '@colonnade/contracts';
import type { EstateStore, Mutation, OutboxDraft, WriteResult } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import type { Change, Door, Outcome, PillarChange, Stage } from './change.ts';

/** Records that no minion's pillar depends on, and that no protection holds. */
export type Bookkeeping = Extract<
  Mutation,
  { kind: `${'token' | 'service' | 'proposal' | 'reviews'}.${string}` }
>;

export type Written = WriteResult & { atMs: number };

/** The estate as the routes use it. change/submit.ts implements it. */
export type Estate = {
  store: Omit<EstateStore, 'write' | 'stageImport' | 'applyImport' | 'swapSealed' | keyof AsyncDisposable>;
  incarnation(): Promise<string>;
  /**
   * Takes a change through the whole pipeline, and commits it in one transaction.
   * @param change a function, if the change should be built again when another write changes a record that it has read
   * @throws as `Gate`; ColonnadeError for what the checks refuse
   */
  submit(change: Change | (() => Promise<Change>)): Promise<Written>;
  /** The same pipeline up to the gate. Faults are returned instead of thrown. */
  preview(change: Change): Promise<Outcome>;
  /** For a bulk change, which is staged piece by piece and then submitted. */
  openStage(): Stage;
  /** The pipeline's checks of one pillar. The planners of bulk changes call it as they read their records. */
  checkPillar(
    asked: { door: Door; principal: Principal; estate: Pick<EstateStore, 'findPillar'> },
    pillar: PillarChange,
  ): Promise<void>;
  write(batch: {
    by: string;
    mutations: readonly Bookkeeping[];
    events?: readonly OutboxDraft[];
  }): Promise<Written>;
};

type Page = { after: string | undefined; limit: number };

/** All rows of a list of the store, however many pages they take. The list may change between two pages. */
export async function* everyRow<T>(
  read: (page: Page) => Promise<{ rows: readonly T[]; next: string | undefined }>,
): AsyncGenerator<T> {
  let after: string | undefined;
  do {
    const { rows, next } = await read({ after, limit: LIMITS.pageRows });
    yield* rows;
    after = next;
  } while (after !== undefined);
}
