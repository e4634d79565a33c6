import type { ProposalView } from '@colonnade/contracts';

export function describeState({ state, waiting }: ProposalView): string {
  if (state !== 'overridden') return state;
  return waiting ? 'emergency, not acknowledged' : 'emergency';
}
