import type { ProposalView } from '@colonnade/contracts';

export function describeState({ state, waiting, outdated, ended }: ProposalView): string {
  if (state === 'open' && outdated !== undefined) return 'outdated';
  if (ended?.how === 'used') return 'secret used';
  if (state !== 'overridden') return ended?.how ?? state;
  return waiting ? 'emergency, not acknowledged' : 'emergency, acknowledged';
}
