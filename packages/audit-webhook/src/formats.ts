import type { WebhookEvent } from './batch.ts';

export const WEBHOOK_FORMATS = ['eventlist', 'ndjson', 'splunk'] as const;
export type WebhookFormat = (typeof WEBHOOK_FORMATS)[number];

export type WebhookBody = { contentType: string; bytes: Uint8Array };

const LIST_START = Buffer.from('{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{},"items":[');
const COMMA = Buffer.from(',');
const LIST_END = Buffer.from(']}');
const LINE_END = Buffer.from('\n');
const SPLUNK_END = Buffer.from('}\n');
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const SPACE = 0x20;

/** Builds a request body from the events' original bytes, so that numbers keep every digit. */
export function buildWebhookBody(format: WebhookFormat, items: readonly WebhookEvent[]): WebhookBody {
  switch (format) {
    case 'eventlist': {
      const members = items.flatMap(({ bytes }, index) => (index === 0 ? [bytes] : [COMMA, bytes]));
      return { contentType: 'application/json', bytes: Buffer.concat([LIST_START, ...members, LIST_END]) };
    }
    case 'ndjson': {
      const lines = items.flatMap(({ bytes }) => [toSingleLine(bytes), LINE_END]);
      return { contentType: 'application/x-ndjson', bytes: Buffer.concat(lines) };
    }
    case 'splunk':
      return { contentType: 'application/json', bytes: Buffer.concat(items.flatMap(wrapForSplunk)) };
  }
}

/** Without `time`, Splunk would file a delayed or replayed record under the time of its arrival. */
function wrapForSplunk({ bytes, time = '' }: WebhookEvent): Uint8Array[] {
  const timeMs = Date.parse(time);
  const timeMember = timeMs >= 0 ? `"time":${timeMs / 1000},` : '';
  return [Buffer.from(`{${timeMember}"event":`), toSingleLine(bytes), SPLUNK_END];
}

/** In valid JSON, a raw line break can only appear between tokens. */
function toSingleLine(json: Uint8Array): Uint8Array {
  if (!json.includes(LINE_FEED) && !json.includes(CARRIAGE_RETURN)) return json;
  return json.map((byte) => (byte === LINE_FEED || byte === CARRIAGE_RETURN ? SPACE : byte));
}
