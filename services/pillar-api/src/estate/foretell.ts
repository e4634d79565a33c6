import { ColonnadeError } from '@colonnade/contracts';
import type { Estate } from './estate.ts';
import { actorNamed, type Change, type Outcome } from './pipeline-types.ts';

/** Someone may be typing, so the answer should not wait for a comparison of many minions. */
const LONGEST_MS = 2000;

type Asked = Pick<Change, 'door' | 'mutations' | 'showsEffects' | 'showsMatches' | 'onRecords'>;

/**
 * Returns what the pipeline would say about a change: why it would refuse or hold it, and its warnings. It ignores the
 * caller's rights, because someone else may make the change, so the caller must be allowed to read the whole estate.
 */
export function foretell(estate: Pick<Estate, 'preview'>, by: string, change: Asked): Promise<string[]> {
  return warnOf(estate, by, change, () => true);
}

/**
 * Like `foretell`, but also returns the outcome, which has its records even if the checks don't finish.
 * @throws ColonnadeError if the records cannot be compared
 */
export async function foretellOutcome(
  estate: Pick<Estate, 'preview'>,
  by: string,
  change: Asked,
): Promise<{ outcome: Outcome; warnings: string[] }> {
  let outcome: Outcome | undefined;
  const onRecords = (found: Outcome) => {
    outcome = found;
  };
  const warnings = await warnOf(estate, by, { ...change, onRecords }, () => outcome !== undefined);
  return { outcome: outcome as Outcome, warnings };
}

async function warnOf(estate: Pick<Estate, 'preview'>, by: string, change: Asked, canAnswer: () => boolean) {
  const signal = AbortSignal.timeout(LONGEST_MS);
  const refusal = (why: string) => `saving this would be refused: ${why}`;
  try {
    const { faults, held, warnings } = await estate.preview({ ...change, actor: actorNamed(by), signal });
    return [
      ...faults.filter(({ isRefused }) => isRefused).map(({ detail }) => refusal(detail)),
      ...held.map(({ id }) => `the protection ${id} holds this change, so it needs approval`),
      ...warnings.map(({ detail }) => detail),
    ];
  } catch (thrown) {
    if (!canAnswer()) throw thrown;
    if (signal.aborted || (thrown instanceof ColonnadeError && thrown.retryable))
      return ['the checks did not finish, so saving this may still be refused'];
    if (thrown instanceof ColonnadeError && thrown.code !== 'internal') return [refusal(thrown.message)];
    throw thrown;
  }
}
