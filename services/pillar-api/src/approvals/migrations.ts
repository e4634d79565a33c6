// Reads what earlier releases stored in proposals.
import type { ChangeEntryPoint, ProposalContent } from '../estate/pipeline-types.ts';

/** Infers the entry point of a proposal made before 0.4.0, which has no `door` field. */
export function guessEntryPoint({ mutations, staged, isForced }: ProposalContent): ChangeEntryPoint {
  if (staged !== undefined) return isForced ? 'import' : 'git';
  const hasKind = (kind: string) => mutations.some((mutation) => mutation.kind.startsWith(kind));
  if (hasKind('minion.delete')) return 'minion';
  if (hasKind('collection.rule')) return 'rule';
  return hasKind('pillar.') || hasKind('schema.') ? 'pillar' : 'membership';
}
