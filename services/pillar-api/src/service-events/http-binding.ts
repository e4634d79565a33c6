import { isUtf8 } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import { unescape as percentDecode } from 'node:querystring';
import { CLOUD_EVENT_MEDIA_TYPES, ColonnadeError } from '@colonnade/contracts';
import {
  attachRawJson,
  isMapping,
  joinJsonMembers,
  splitJsonMembers,
  stringifyOrdered,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import { isUncompressedUtf8Body, parseBody } from '../http/body.ts';

const { structured: STRUCTURED, batched: BATCHED } = CLOUD_EVENT_MEDIA_TYPES;

/**
 * Parses a request in any mode of the CloudEvents HTTP binding, or as plain JSON. `stringifyOrdered` will write each event's
 * numbers exactly as they were sent.
 * @returns one event in JSON form, a list of events, or undefined if the request has none
 * @throws ColonnadeError `unsupported_media_type`, `bad_request`, `value_invalid`
 */
export function parseEventRequest(headers: IncomingHttpHeaders, body: Buffer): Value | undefined {
  const { 'content-type': contentType, 'content-encoding': encoding } = headers;
  if (isBinaryMode(headers) && (encoding ?? 'identity') === 'identity')
    return parseBinaryEvent(headers, body, fromLatin1);
  if (body.length === 0) return undefined;
  const isJson = [STRUCTURED, BATCHED, 'application/json'].includes(parseMediaType(contentType));
  if (isJson && isUncompressedUtf8Body(contentType, encoding))
    return preserveNumberLiterals(parseBody(body)?.tree ?? null, body);
  throw new ColonnadeError(
    'unsupported_media_type',
    `the body must be application/json, ${STRUCTURED} or ${BATCHED} in UTF-8, or come with ce- headers; it must not be compressed`,
  );
}

/**
 * Makes `stringifyOrdered` write the numbers of an event, or a list of events, exactly as they appear in the original JSON.
 */
export function preserveNumberLiterals(tree: Value, json: Buffer): Value {
  if (isMapping(tree)) return attachRawJson(tree, joinJsonMembers(splitJsonMembers(json.toString())));
  if (!Array.isArray(tree)) return tree;
  const items = splitJsonMembers(json.toString());
  return tree.map((event, index) =>
    isMapping(event) ? attachRawJson(event, items.get(String(index)) ?? '') : event,
  );
}

/** Whether the attributes of an event are in the headers, and the body is only its data. */
export function isBinaryMode(headers: IncomingHttpHeaders): boolean {
  const isStructured = parseMediaType(headers['content-type']).startsWith('application/cloudevents');
  return headers['ce-specversion'] !== undefined && !isStructured;
}

/**
 * Parses an event in binary mode, which HTTP and NATS share.
 * @param decodeHeader reverses the transport's encoding of a header value
 * @throws ColonnadeError `bad_request`, `value_invalid`
 */
export function parseBinaryEvent(
  headers: IncomingHttpHeaders,
  body: Buffer,
  decodeHeader = (value: string) => value,
): ValueObject {
  const attributeEntries = Object.entries(headers)
    .filter(([name]) => name.startsWith('ce-'))
    .map(([name, value]) => [name.slice('ce-'.length), percentDecode(unquote(decodeHeader(String(value))))]);
  const attributes: Record<string, string> = Object.fromEntries(attributeEntries);
  const { json, ...data } = toDataFields(headers['content-type'] ?? attributes.datacontenttype, body);
  const event = { ...attributes, ...data };
  if (json === undefined) return event;
  const members = [...splitJsonMembers(stringifyOrdered(event)), ...splitJsonMembers(`{"data":${body}}`)];
  return attachRawJson({ ...event, data: json }, joinJsonMembers(new Map(members)));
}

function parseMediaType(contentType: string | undefined): string {
  return contentType?.split(';', 1)[0]?.trim().toLowerCase() ?? '';
}

/** Recovers the UTF-8 that some SDKs send without percent-encoding, which Node.js decodes as Latin-1. */
function fromLatin1(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : value;
}

/** Removes the quotes and escapes from a header value, if it is a quoted string. */
function unquote(value: string): string {
  return /^"((?:[^"\\]|\\.)*)"$/u.exec(value)?.[1]?.replaceAll(/\\(.)/gu, '$1') ?? value;
}

/** Returns the event fields that carry the body. A JSON body is returned as `json`. */
function toDataFields(contentType: string | undefined, body: Buffer): ValueObject {
  if (body.length === 0) return {};
  const binaryFields = {
    datacontenttype: contentType ?? 'application/octet-stream',
    data_base64: body.toString('base64'),
  };
  if (contentType === undefined) {
    // Python's SDK sends JSON without a content type.
    try {
      return { json: parseBody(body)?.tree ?? null };
    } catch {
      return binaryFields;
    }
  }
  const mediaType = parseMediaType(contentType);
  if (!isUncompressedUtf8Body(contentType, undefined)) return binaryFields;
  if (mediaType === 'application/json') return { json: parseBody(body)?.tree ?? null };
  if (/[/+]json$/u.test(mediaType))
    return { datacontenttype: contentType, json: parseBody(body)?.tree ?? null };
  return mediaType.startsWith('text/') && isUtf8(body)
    ? { datacontenttype: contentType, data: body.toString() }
    : binaryFields;
}
