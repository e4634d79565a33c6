import type { Mutation } from '../mutations/mutations.ts';

/**
 * 0.4.0 to 0.7.0 began some proposals with the deletion of a pillar that never exists. It is dropped on reading, because
 * approvals are bound to the stored text, and rewriting that would void them.
 */
export function withoutBarrier(mutations: readonly Mutation[]): readonly Mutation[] {
  return mutations.filter((mutation) => !('pid' in mutation && mutation.pid === 'deferred-steps'));
}
