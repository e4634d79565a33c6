import {
  AUDIT_ANCHOR_STREAM,
  type AuditAnchor,
  decode,
  EVENTS_STREAM,
  zAuditAnchor,
} from '@colonnade/contracts';
import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';

/** An estate event as stored in the stream. */
export type StreamedEvent = {
  id: string;
  /** For example, `pillar.updated`. */
  type: string;
  tick: number;
  data: Readonly<Record<string, unknown>>;
};

type StreamInfo = {
  created: string;
  cluster?: { leader?: string };
  state: { messages: number; first_seq: number; last_seq: number };
};

export async function readStreamInfo(observer: NatsConnection, stream: string): Promise<StreamInfo> {
  return (await observer.request(`$JS.API.STREAM.INFO.${stream}`, '', { timeout: 5000 })).json<StreamInfo>();
}

/** Reads all the messages that a stream still holds, in order. */
async function readStream(observer: NatsConnection, stream: string): Promise<Buffer[]> {
  const { first_seq, last_seq } = (await readStreamInfo(observer, stream)).state;
  const messages: Buffer[] = [];
  for (let seq = first_seq; seq <= last_seq && seq > 0; seq++) {
    const query = JSON.stringify({ seq });
    const reply = await observer.request(`$JS.API.STREAM.MSG.GET.${stream}`, query, { timeout: 5000 });
    const { message, error } = reply.json<{
      message?: { data?: string };
      error?: { description: string };
    }>();
    if (message === undefined) throw new Error(`${stream} ${seq}: ${error?.description}`);
    messages.push(Buffer.from(message.data ?? '', 'base64'));
  }
  return messages;
}

export async function readEvents(observer: NatsConnection): Promise<StreamedEvent[]> {
  return (await readStream(observer, EVENTS_STREAM)).flatMap((bytes) => {
    const event = JSON.parse(bytes.toString('utf8')) as {
      id: string;
      type: string;
      clock: string;
      data: StreamedEvent['data'];
    };
    const type = /^colonnade\.(.+)\.v1$/u.exec(event.type)?.[1] ?? event.type;
    // Generation events and audit alerts are not ordered with the estate's changes.
    if (type.startsWith('generation.') || type === 'audit.alert') return [];
    return { id: event.id, type, tick: Number(event.clock), data: event.data };
  });
}

export async function readAnchors(observer: NatsConnection): Promise<AuditAnchor[]> {
  return (await readStream(observer, AUDIT_ANCHOR_STREAM)).map((bytes) => decode(zAuditAnchor, bytes));
}

/** Sets a stream's size even if that deletes messages, which provisioning never does. At 1 byte, it is always full. */
export async function resizeStream(observer: NatsConnection, stream: string, bytes: number): Promise<void> {
  await (await jetstreamManager(observer)).streams.update(stream, { max_bytes: bytes });
}
