// Salt's engine tests each pillar before it refreshes the minion. If every test of a secret waited for a crypto-kms
// that hangs, the minions without secrets would wait too.
import { ColonnadeError } from '@colonnade/contracts';

const MAX_FAILURES = 5;
const COOLDOWN_MS = 10_000;

/** Runs a decryption. After repeated failures, probes are refused at once, but minions' own requests never are. */
export type KmsBreaker = <T>(isProbe: boolean, decrypt: () => Promise<T>) => Promise<T>;

export function createKmsBreaker(nowMs: () => number = () => performance.now()): KmsBreaker {
  let failureCount = 0;
  let failedAtMs = 0;
  return async (isProbe, decrypt) => {
    if (isProbe && failureCount >= MAX_FAILURES && nowMs() - failedAtMs < COOLDOWN_MS)
      throw new ColonnadeError('kms_unavailable', 'crypto-kms has not answered the last few requests');
    try {
      const result = await decrypt();
      failureCount = 0;
      return result;
    } catch (error) {
      if (error instanceof ColonnadeError && error.code === 'kms_unavailable') {
        failureCount++;
        failedAtMs = nowMs();
      }
      throw error;
    }
  };
}
