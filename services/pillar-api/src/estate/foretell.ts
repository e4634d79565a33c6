import { ColonnadeError } from '@colonnade/contracts';
import type { Estate } from './estate.ts';
import { actorNamed, type Change } from './pipeline-types.ts';

/** Someone may be typing, so the answer should not wait for a comparison of many minions. */
const LONGEST_MS = 2000;

/**
 * Returns what the pipeline would say about a change: why it would refuse it, and its warnings. It ignores the caller's
 * rights, because someone else may make the change, so the caller must be allowed to read the whole estate.
 */
export async function foretell(
  estate: Pick<Estate, 'preview'>,
  by: string,
  change: Pick<Change, 'door' | 'mutations'>,
): Promise<{ warnings?: string[] }> {
  const signal = AbortSignal.timeout(LONGEST_MS);
  const refusal = (why: string) => `saving this would be refused: ${why}`;
  try {
    const outcome = await estate.preview({ ...change, actor: actorNamed(by), signal });
    const warnings = [
      ...outcome.faults.filter(({ isRefused }) => isRefused).map(({ detail }) => refusal(detail)),
      ...outcome.warnings.map(({ detail }) => detail),
    ];
    return warnings.length === 0 ? {} : { warnings };
  } catch (thrown) {
    if (signal.aborted || (thrown instanceof ColonnadeError && thrown.retryable))
      return { warnings: ['the checks did not finish, so saving this may still be refused'] };
    if (thrown instanceof ColonnadeError && thrown.code !== 'internal')
      return { warnings: [refusal(thrown.message)] };
    throw thrown;
  }
}
