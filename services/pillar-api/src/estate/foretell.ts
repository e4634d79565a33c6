import { ColonnadeError } from '@colonnade/contracts';
import type { Estate } from './estate.ts';
import { actorNamed, type Change, type Outcome } from './pipeline-types.ts';

/** Someone may be typing, so the answer should not wait for a comparison of many minions. */
const LONGEST_MS = 2000;
const UNFINISHED = 'the checks did not finish, so saving this may still be refused';

type Asked = Pick<Change, 'door' | 'mutations' | 'showsEffects' | 'showsMatches' | 'warnsAmong'>;

/**
 * Returns what the pipeline would say about a change: its problems, why it would be held, and its warnings. It ignores
 * the caller's rights, because someone else may make the change, so the caller must be able to read the whole estate.
 */
export async function foretell(
  estate: Pick<Estate, 'preview'>,
  by: string,
  change: Asked,
): Promise<string[]> {
  try {
    return (await foretellOutcome(estate, by, change)).warnings;
  } catch (thrown) {
    return [asWarning(thrown)];
  }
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
  const limit = new AbortController();
  let early: Outcome | undefined;
  let timer: NodeJS.Timeout | undefined;
  // The time starts here, because matching a rule against a large fleet could use all of it.
  const onRecords = (found: Outcome) => {
    early = found;
    timer = setTimeout(() => limit.abort(), LONGEST_MS);
  };
  try {
    const outcome = await estate.preview({
      ...change,
      actor: actorNamed(by),
      signal: limit.signal,
      onRecords,
    });
    const warnings = [
      ...outcome.faults.map(({ isRefused, detail }) => (isRefused ? refusal(detail) : detail)),
      ...outcome.held.map(({ id }) => `the protection ${id} holds this change, so it needs approval`),
      ...outcome.warnings.map(({ detail }) => detail),
    ];
    return { outcome, warnings };
  } catch (thrown) {
    if (early === undefined) throw thrown;
    return { outcome: early, warnings: [limit.signal.aborted ? UNFINISHED : asWarning(thrown)] };
  } finally {
    clearTimeout(timer);
  }
}

/** @throws the error itself if it says nothing about the change */
function asWarning(thrown: unknown): string {
  if (!(thrown instanceof ColonnadeError)) throw thrown;
  if (thrown.retryable) return UNFINISHED;
  if (thrown.code === 'internal') throw thrown;
  return refusal(thrown.message);
}

function refusal(why: string): string {
  return `saving this would be refused: ${why}`;
}
