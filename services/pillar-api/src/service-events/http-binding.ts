import { isUtf8 } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import { unescape as percentDecode } from 'node:querystring';
import { ColonnadeError } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { isJsonBody, parseBody } from '../http/body.ts';

const STRUCTURED = 'application/cloudevents+json';
const BATCHED = 'application/cloudevents-batch+json';

/**
 * Reads a request in any mode of the HTTP binding of CloudEvents, or plain JSON.
 * @returns one event in its JSON form, or a list of events; undefined if the request has none
 * @throws ColonnadeError `unsupported_media_type`, `bad_request`, `value_invalid`
 */
export function readEventRequest(headers: IncomingHttpHeaders, body: Buffer): Value | undefined {
  const { 'content-type': contentType, 'content-encoding': encoding } = headers;
  const mediaType = contentType?.split(';', 1)[0]?.trim().toLowerCase() ?? '';
  const isBinary =
    headers['ce-specversion'] !== undefined && !mediaType.startsWith('application/cloudevents');
  if (isBinary && (encoding ?? 'identity') === 'identity')
    return { ...attributesIn(headers), ...dataIn(contentType, mediaType, body) };
  if (body.length === 0) return undefined;
  if ([STRUCTURED, BATCHED, 'application/json'].includes(mediaType) && isJsonBody(contentType, encoding))
    return parseBody(body)?.tree;
  throw new ColonnadeError(
    'unsupported_media_type',
    `the body must be application/json, ${STRUCTURED} or ${BATCHED} in UTF-8, or come with ce- headers; it must not be compressed`,
  );
}

function attributesIn(headers: IncomingHttpHeaders): ValueObject {
  const own = Object.entries(headers).filter(([name]) => name.startsWith('ce-'));
  // Some SDKs send UTF-8 without percent-encoding. Node.js has read it as Latin-1.
  const textOf = (value: string) => {
    const bytes = Buffer.from(value, 'latin1');
    return percentDecode(isUtf8(bytes) ? bytes.toString() : value);
  };
  return Object.fromEntries(own.map(([name, value]) => [name.slice('ce-'.length), textOf(String(value))]));
}

function dataIn(contentType: string | undefined, mediaType: string, body: Buffer): ValueObject {
  if (body.length === 0) return {};
  const bytes = {
    datacontenttype: contentType ?? 'application/octet-stream',
    data_base64: body.toString('base64'),
  };
  if (contentType === undefined) {
    // Python's SDK sends JSON without a content type.
    try {
      return { data: parseBody(body)?.tree ?? null };
    } catch {
      return bytes;
    }
  }
  if (!isJsonBody(contentType, undefined)) return bytes;
  if (mediaType === 'application/json') return { data: parseBody(body)?.tree ?? null };
  if (/[/+]json$/u.test(mediaType))
    return { datacontenttype: contentType, data: parseBody(body)?.tree ?? null };
  return mediaType.startsWith('text/') && isUtf8(body)
    ? { datacontenttype: contentType, data: body.toString() }
    : bytes;
}
