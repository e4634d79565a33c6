import { setTimeout as delay } from 'node:timers/promises';
import { CutOffResponse } from '@colonnade/api-client';
import { ColonnadeError, isErrorCode, LIMITS } from '@colonnade/contracts';
import { pauseProgress } from '@colonnade/service-kit/progress';
import { parseValue } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { formatValue } from '../terminal/results.ts';

export const watchChangesCommand = defineCommand({
  path: 'changes',
  summary: 'print changes as they happen',
  details:
    'Shows only what changed; for values and users, see "history" and "audit find". It resumes automatically after a lost connection. The estate keeps its last 10,000 changes, and a client that falls further behind is told to reread everything. --json prints one event per line, with an ID that you can pass to --since.',
  options: {
    since: { value: 'CLOCK', help: 'start after this clock or event ID' },
    once: { help: 'exit instead of waiting for more' },
  },
  examples: [
    ['changes', 'from now on, until Ctrl-C'],
    ['changes --since 42 --once', 'what changed after clock 42'],
    ["colonnade changes --json | jq -r '.changed[]?'", 'in a script'],
  ],
  async run(session, { options }) {
    using _pause = options.once ? undefined : pauseProgress();
    const print = createPrinter(session, options.once);
    let lastEventId = options.since === undefined ? undefined : await resolveEventId(session, options.since);
    let failures: number | undefined;
    for (;;) {
      try {
        for await (const event of listen(session, lastEventId, options.once)) {
          if (event.name === 'end') throw streamEndError(event);
          failures = 0;
          lastEventId = event.id;
          await print(event);
        }
        if (options.once) return;
      } catch (error) {
        session.signal.throwIfAborted();
        if (failures === undefined || !isTransient(error)) throw error;
        if (failures === RETRY_DELAYS_MS.length) throw resumeLaterError(error, lastEventId);
      }
      session.out.note(`the stream was interrupted; resuming after ${lastEventId}`);
      await delay(RETRY_DELAYS_MS[failures ?? 0], undefined, { signal: session.signal });
      failures = (failures ?? 0) + 1;
    }
  },
});

/** Delays between reconnection attempts. The command gives up after the last one. */
const RETRY_DELAYS_MS = [1000, 1000, 2000, 5000, 10_000, 10_000];

async function* listen({ api }: Session, lastEventId: string | undefined, once: boolean) {
  const headers: Record<string, string> = lastEventId === undefined ? {} : { 'last-event-id': lastEventId };
  const response = await api().stream('GET /changes', {
    query: { once: once ? 'true' : undefined },
    headers,
  });
  yield* readEvents(response.body);
}

/**
 * Converts `--since` to an event ID. A bare clock is assumed to belong to the current estate.
 * @throws ColonnadeError `misconfigured`
 */
async function resolveEventId(session: Session, since: string): Promise<string> {
  if (/^[\w-]{1,64}\.\d{1,15}$/u.test(since)) return since;
  if (!/^\d{1,15}$/u.test(since)) throw usageError(`--since: "${since}" is neither a clock nor an event ID`);
  for await (const { name, id } of listen(session, undefined, true)) {
    if (name === 'ready') return `${id.slice(0, id.lastIndexOf('.'))}.${since}`;
  }
  throw new ColonnadeError('internal', 'the change stream started with an unexpected event');
}

function createPrinter({ out, json }: Session, once: boolean) {
  const printRow = (clock: string, kind: string, subject: string) =>
    out.line(escapeLine(`${clock.padStart(8)}  ${kind.padEnd(11)}  ${subject}`));
  let hasPrintedHeader = false;
  return async ({ name, id, data }: ServerEvent): Promise<void> => {
    if (json) return await out.json({ event: name, id, ...data });
    if (!hasPrintedHeader) await printRow('CLOCK', 'KIND', 'WHAT');
    if (!hasPrintedHeader && !once && out.isTerminal)
      out.note('(watching for changes; press Ctrl-C to stop)');
    hasPrintedHeader = true;
    const clock = formatValue(data.clock);
    if (name === 'reset') await printRow(clock, 'all', 'anything may have changed: read everything again');
    for (const key of data.changed ?? []) {
      const [kind = '', ...rest] = key.split(':');
      await printRow(clock, kind, rest.join(':'));
    }
  };
}

function streamEndError({ data }: ServerEvent): ColonnadeError {
  const code = isErrorCode(data.code) ? data.code : 'internal';
  return new ColonnadeError(code, `the stream of changes ended (${code})`);
}

/** Whether a retry could succeed. */
function isTransient(error: unknown): boolean {
  return error instanceof ColonnadeError ? error.retryable : error instanceof CutOffResponse;
}

function resumeLaterError(error: unknown, lastEventId: string | undefined): ColonnadeError {
  const code = error instanceof ColonnadeError ? error.code : 'unavailable';
  const reason = `the change stream was interrupted and could not reconnect; resume later with --since ${lastEventId}`;
  return new ColonnadeError(code, reason, { cause: error });
}

type ServerEvent = { name: string; id: string; data: { clock?: bigint; changed?: string[]; code?: string } };

/**
 * The size limit for an event. It is twice the backlog that the API buffers for a client, so no valid event can reach
 * it.
 */
const MAX_EVENT_CHARS = 2 * LIMITS.changeBacklogBytes;

/**
 * Yields server-sent events (HTML Living Standard, 9.2) as they arrive, skipping comments.
 * @throws ColonnadeError `internal` if the body is not an event stream, and any connection error
 */
async function* readEvents(body: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of body) {
    text += decoder.decode(chunk, { stream: true });
    const blocks = text.split(/\r?\n\r?\n/u);
    text = blocks.pop() ?? '';
    if (text.length > MAX_EVENT_CHARS)
      throw new ColonnadeError('internal', 'the change stream contains an incomplete event');
    for (const block of blocks) {
      const event = parseEvent(block);
      if (event !== undefined) yield event;
    }
  }
}

function parseEvent(block: string): ServerEvent | undefined {
  const fields = new Map<string, string>();
  for (const line of block.split(/\r?\n/u)) {
    const [, name, value] = /^([a-z]+): ?(.*)$/u.exec(line) ?? [];
    if (name !== undefined) fields.set(name, value ?? '');
  }
  const data = fields.get('data');
  if (data === undefined) return undefined;
  return {
    name: fields.get('event') ?? 'message',
    id: fields.get('id') ?? '',
    data: parseValue(data) as ServerEvent['data'],
  };
}
