import { hash } from 'node:crypto';
import type { ApiUser } from '@colonnade/test-support/pillar-api/review-requests';
import type { TwinEstate } from './estate.ts';
import { describeRequest, type GeneratedRequest } from './requests.ts';

/** Everything that a caller sees, without times and random IDs. */
export type Observation = { status: number; text: string; digest: string | undefined };

const IGNORED_HEADERS = new Set(['date', 'content-length', 'x-request-id', 'retry-after']);
const MASKS: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/gu, 'TIME'],
  [/(?<=\.)[\da-f]{8}(?=\.\d+\\?")/gu, 'INCARNATION'],
  [/(?<="password":")\w{32}/gu, 'GENERATED'],
  [/\b(?:col|cen|whsec)\w*_[\w+/=-]{20,}/gu, 'TOKEN'],
  [/\b[\da-f]{8}-[\da-f-]{27}\b|\b[\da-f]{16,}\b|\b(?=[a-z]*\d)[\da-z]{12}\b/gu, 'RANDOM'],
];

/** Sends a request as a client would: with the current ETag, digest or files where it needs them. */
export async function observe(
  estate: TwinEstate,
  user: ApiUser,
  request: GeneratedRequest,
): Promise<Observation> {
  const { operation, fileRecord } = request;
  const { params, query, body } = resolveHandles(estate, request);
  const toPath = (route: string) =>
    route.replace(/:(\w+)/gu, (_, name: string) => encodeURIComponent(String(params[name])));
  const send = (path: string, init: RequestInit = {}, sender = user) =>
    fetch(new URL(path, user.url), {
      ...init,
      headers: {
        authorization: `Bearer ${sender.token}`,
        'colonnade-reason': 'Why',
        prefer: 'outcome',
        ...init.headers,
      },
    });
  const readField = async (path: string, field: string) =>
    ((await (await send(path)).json()) as Record<string, unknown>)[field];

  const headers: Record<string, string> = {};
  if (operation.ifMatch !== undefined) {
    const { ok } = await send(toPath(operation.ifMatch), { method: 'HEAD' }, estate.admin);
    headers[ok || operation.conditions === undefined ? 'if-match' : 'if-none-match'] = '*';
  }
  if (operation.path === '/changes') headers['last-event-id'] = estate.firstEventId;
  if ('digest' in body)
    body.digest = (await readField(toPath('/proposals/:id/effects'), 'digest')) ?? body.digest;
  let text = operation.example?.body || Object.keys(body).length > 0 ? JSON.stringify(body) : undefined;
  if (text !== undefined) headers['content-type'] = 'application/json';
  if (operation.accepts !== undefined) {
    headers['content-type'] = 'application/x-ndjson';
    const applied = (await readField('/repositories/web', 'applied')) as
      | { commit: string }
      | null
      | undefined;
    const commits = { commit: hash('sha1', describeRequest(request)), after: applied?.commit };
    text = editFiles(await (await send('/estate-files?repository=web')).text(), commits, fileRecord);
  }
  const search = new URLSearchParams(query as Record<string, string>);
  const response = await send(`${toPath(operation.path)}?${search}`, {
    method: operation.method,
    headers,
    body: text,
  });
  const shownHeaders = [...response.headers].filter(([name]) => !IGNORED_HEADERS.has(name));
  const responseText = await response.text();
  return {
    status: response.status,
    digest: /"digest":"(\w+)"/u.exec(responseText)?.[1],
    text: `${normalize(estate, responseText)}\n${normalize(estate, shownHeaders.join('\n'))}`,
  };
}

function resolveHandles({ handles }: TwinEstate, request: GeneratedRequest) {
  const { params, query, body } = request;
  const suffix = hash('sha1', describeRequest(request)).slice(0, 6);
  // An example's tick is that of the pillar which the request names.
  const resolve = (name: string) =>
    handles.get(name === 'key_clock' ? `${String(params.pid).slice(1)}.tick` : name) ?? 'absent';
  return JSON.parse(JSON.stringify({ params, query, body }).replaceAll('#', suffix), (_, value) => {
    if (typeof value !== 'string') return value;
    return value.startsWith('$')
      ? resolve(value.slice(1))
      : value.replace(/\$(.+)/u, (_, name) => String(resolve(name)));
  }) as Record<'params' | 'query' | 'body', Record<string, unknown>>;
}

function editFiles(pulled: string, commits: object, addedRecord: object | undefined): string {
  const [{ seen = 0 }, ...records] = pulled
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  if (addedRecord !== undefined) records.push(addedRecord);
  const head = { kind: 'head', records: records.length, seen, repository: 'web', ...commits };
  return [head, ...records].map((record) => `${JSON.stringify(record)}\n`).join('');
}

export function normalize({ handles }: Pick<TwinEstate, 'handles'>, text: string): string {
  let masked = text.replace(/(?<="next_cursor":")[\w-]+/gu, (cursor) =>
    encodeURI(Buffer.from(cursor, 'base64url').toString()),
  );
  for (const [name, id] of handles) if (typeof id === 'string') masked = masked.replaceAll(id, `$${name}`);
  for (const [pattern, mask] of MASKS) masked = masked.replace(pattern, mask);
  const lines = masked
    .split('\n')
    .map((line) => (line.startsWith('{') ? JSON.stringify(JSON.parse(line, sortRows)) : line));
  return lines.sort().join('\n');
}

/** Some lists are in the order of random IDs. */
function sortRows(_key: string, value: unknown): unknown {
  if (!Array.isArray(value) || typeof value[0] !== 'object') return value;
  return value.toSorted((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)));
}
