import type { ProposalView } from '@colonnade/contracts';

/** Returns a readable label for a proposal's state. */
export function describeState({ state, waiting }: ProposalView): string {
  if (state !== 'overridden') return state;
  return waiting ? 'emergency, not acknowledged' : 'emergency';
}
