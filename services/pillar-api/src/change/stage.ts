import { randomUUID } from 'node:crypto';
import { LIMITS } from '@colonnade/contracts';
import type { EstateStore, ImportChange, Mutation } from '@colonnade/estate-store';
import type { Stage } from '../estate/change.ts';

export function openStage(store: Pick<EstateStore, 'stageImport' | 'dropImport'>): Stage {
  const id = randomUUID();
  // A collection can go only after its members by rule have left.
  const last: Mutation[] = [];
  let staged = 0;
  let isFinished = false;
  const put = async (some: readonly Mutation[]) => {
    for (let at = 0; at < some.length; at += LIMITS.importStageRows)
      await store.stageImport(id, some.slice(at, at + LIMITS.importStageRows) as ImportChange[]);
    staged += some.length;
  };
  return {
    id,
    add(some) {
      last.push(...some.filter(deletesCollection));
      return put(some.filter((one) => !deletesCollection(one)));
    },
    async finish(ruled) {
      if (!isFinished) await put([...ruled, ...last.splice(0)]);
      isFinished = true;
    },
    count: () => staged + last.length,
    drop: () => store.dropImport(id).catch(() => undefined),
  };
}

export function deletesCollection({ kind }: Mutation): boolean {
  return kind === 'collection.delete';
}
