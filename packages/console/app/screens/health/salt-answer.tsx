import type { SaltAnswer } from '@colonnade/contracts';
import { describeSaltAnswer } from '@colonnade/contracts/describe-salt-answer';

export function SaltAnswerLine({ salt }: { salt: SaltAnswer | undefined }) {
  if (salt === undefined) return null;
  return <p class={`salt-answer gets-${salt.gets_pillars}`}>{describeSaltAnswer(salt)}</p>;
}
