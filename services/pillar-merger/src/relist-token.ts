import { hash } from 'node:crypto';
import { type CallContext, ColonnadeError, remainingMs, withNewDeadline } from '@colonnade/contracts';
import { LRUCache } from 'lru-cache';

type Credentials = { master: string; token: string };

/** A revoked token costs pillar-api at most one request in this time. */
const ASK_EVERY_MS = 5000;
const ASK_BUDGET_MS = 3000;

/**
 * Returns a function that runs `work` again if it refused a token that pillar-api then lists, as it may after a restore.
 * No other request depends on pillar-api.
 */
export function createTokenRelister(ask: (request: Credentials, call: CallContext) => Promise<unknown>) {
  const answers = new LRUCache<string, Promise<boolean>>({ max: 1000, ttl: ASK_EVERY_MS });
  const isListed = (request: Credentials, call: CallContext): Promise<boolean> => {
    const key = hash('sha256', request.token, 'base64');
    const cached = answers.get(key);
    if (cached !== undefined) return cached;
    const answer = ask(request, withNewDeadline(Math.min(ASK_BUDGET_MS, remainingMs(call) / 2), call)).then(
      () => true,
      () => false,
    );
    answers.set(key, answer);
    return answer;
  };
  return async <T>(
    { master, token }: { master: string; token?: string | undefined },
    call: CallContext,
    work: () => Promise<T>,
  ): Promise<T> => {
    try {
      return await work();
    } catch (error) {
      const isUnlisted = error instanceof ColonnadeError && error.reason === 'unlisted_token';
      if (!isUnlisted || token === undefined || !(await isListed({ master, token }, call))) throw error;
      return await work();
    }
  };
}
