import { ColonnadeError } from '@colonnade/contracts';
import type { Msg } from '@nats-io/transport-node';

/** Why a pull ended: the batch is full, time ran out, the next message would not fit, or the reader stopped. */
type PullEnd = 'full' | 'time' | 'bytes' | 'stopped';

export type PullResult<T> = { messages: T[]; end: PullEnd };

/**
 * Describes a failed pull. The server responds with 503 both when the consumer is missing and while it is starting.
 * Only the provisioner can create a consumer.
 */
function describePullError(consumerName: string, code: number, description: string): string {
  const message = `${consumerName} cannot be read: ${code} ${description}`.trim();
  if (code !== 503 && !/deleted/iu.test(description)) return message;
  return `${message}; if JetStream is running, this consumer is missing: provision the streams again (node lib/provision.cjs streams)`;
}

/** A pull request in progress. */
export type PendingPull<T> = {
  addMessage(message: T): void;
  handleStatus(message: Msg): void;
  fail(error: ColonnadeError): void;
  /** Ends the wait because no more messages will arrive. */
  giveUp(): void;
  ended: Promise<PullResult<T>>;
};

/** Extra time for the server to report that a pull has expired. */
const GRACE_MS = 2000;

export function createPendingPull<T>(options: {
  /** This pull's reply subject, used to ignore status messages for earlier pulls. */
  replySubject: string;
  maxMessages: number;
  waitMs: number;
  signal: AbortSignal | undefined;
  /** The consumer's name, for error messages. */
  consumerName: string;
}): PendingPull<T> {
  const messages: T[] = [];
  const { promise, resolve, reject } = Promise.withResolvers<PullResult<T>>();
  const finish = (end: PullEnd) => resolve({ messages, end });
  // Keep the messages that arrived before the error. The next pull will hit the error again.
  const fail = (error: ColonnadeError) => (messages.length > 0 ? finish('time') : reject(error));
  const timer = setTimeout(() => finish('time'), options.waitMs + GRACE_MS);
  const stop = () => finish('stopped');
  options.signal?.addEventListener('abort', stop, { once: true });
  const ended = promise.finally(() => {
    clearTimeout(timer);
    options.signal?.removeEventListener('abort', stop);
  });
  return {
    addMessage(message) {
      messages.push(message);
      if (messages.length >= options.maxMessages) finish('full');
    },
    handleStatus(message) {
      if (message.subject !== options.replySubject) return;
      const { code = 0, description = '' } = message.headers ?? {};
      if (code === 100) return;
      if (code === 409 && /maxbytes/iu.test(description)) return finish('bytes');
      if (code === 404 || code === 408 || (code === 409 && !/deleted/iu.test(description)))
        return finish('time');
      fail(new ColonnadeError('bus_unavailable', describePullError(options.consumerName, code, description)));
    },
    fail,
    giveUp: () => finish('time'),
    ended,
  };
}
