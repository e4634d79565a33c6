import type { ProposalView } from '@colonnade/contracts';

/** The state of a proposal, as people say it. */
export function describeState({ state, waiting }: ProposalView): string {
  if (state !== 'overridden') return state;
  return waiting ? 'emergency, not acknowledged' : 'emergency';
}
