import { Readable } from 'node:stream';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import type { Clock } from '@colonnade/estate-store';

/** An open server-sent events response (HTML Living Standard, 9.2). */
export type EventStream = {
  body: Readable;
  send(event: { name: string; id: string; data: unknown }): void;
  sendHeartbeat(): void;
  /** Takes all the text that the client hasn't read yet. */
  drain(): string;
  /** Sends the reason and ends the stream. A client that does not read it within five seconds is disconnected. */
  end(code: ErrorCode): void;
};

const CLOSE_GRACE_MS = 5000;

/** @param maxBytes how much to buffer for the client before ending the stream with `overloaded` */
export function createEventStream(maxBytes: number): EventStream {
  const body = new Readable({ read() {} });
  let ended = false;
  const write = (text: string) => {
    if (ended || body.destroyed) return;
    if (body.readableLength + text.length > maxBytes) end('overloaded');
    else body.push(text);
  };
  const end = (code: ErrorCode) => {
    if (ended || body.destroyed) return;
    ended = true;
    body.push(`event: end\ndata: ${JSON.stringify({ code })}\n\n`);
    body.push(null);
    const timer = setTimeout(() => body.destroy(), CLOSE_GRACE_MS);
    timer.unref();
    body.once('close', () => clearTimeout(timer));
  };
  return {
    body,
    // Neither field can contain a line break: JSON escapes them in the data, and we generate the ID.
    send: ({ name, id, data }) => write(`id: ${id}\nevent: ${name}\ndata: ${JSON.stringify(data)}\n\n`),
    sendHeartbeat: () => write(': beat\n\n'),
    drain: () => String(body.read(body.readableLength) ?? ''),
    end,
  };
}

/** Formats an event ID as `<incarnation>.<tick>`, so that a client cannot resume from a position before a restore. */
export function formatEventId({ incarnation, tick }: Clock): string {
  return `${incarnation}.${tick}`;
}

/** Reads Last-Event-ID. @throws ColonnadeError `bad_request` */
export function parseEventId(header: string | string[] | undefined): Clock | undefined {
  if (header === undefined || header === '') return undefined;
  const match = typeof header === 'string' ? /^([\w-]{1,64})\.(\d{1,15})$/u.exec(header) : null;
  if (match?.[1] === undefined) {
    throw new ColonnadeError('bad_request', 'Last-Event-ID is not a valid event ID for this stream', {
      field: 'Last-Event-ID',
    });
  }
  return { incarnation: match[1], tick: Number(match[2]) };
}
