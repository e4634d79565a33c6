import { AsyncLocalStorage } from 'node:async_hooks';
import { clipText } from '@colonnade/contracts';
import { createRateLimiter } from './rate-limiter.ts';
import type { Logger } from './telemetry.ts';

const MAX_REASON_CHARS = 200;

/** Logs the SDK's complaints as one short line a minute, because a broken collector fails every batch. */
export function createTracingWarner(logger: Pick<Logger, 'warn'>): (diagnostic: unknown) => void {
  const logLimiter = createRateLimiter({ perMinute: 1, burst: 1 });
  // An export runs in the context of whichever request began its batch, but isn't part of that trace.
  return AsyncLocalStorage.bind((diagnostic: unknown) => {
    if (logLimiter.take('line').allowed)
      logger.warn(
        { reason: clipText(extractReason(String(diagnostic)), MAX_REASON_CHARS) },
        'tracing failed',
      );
  });
}

/** The SDK reports an error as JSON, with its stack, and anything else as a sentence. */
function extractReason(diagnostic: string): string {
  try {
    const { code, message } = JSON.parse(diagnostic);
    return [code, message].filter(Boolean).join(' ') || diagnostic;
  } catch {
    return diagnostic;
  }
}
