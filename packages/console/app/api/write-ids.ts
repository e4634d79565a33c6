// Trying a write again sends the first try's ID, so that pillar-api can tell whether that one worked.
import type { HttpRequest } from '@colonnade/api-client/operations';
import { stringifyOrdered } from '@colonnade/value/json';

const KEEP_MS = 3_600_000;
/** These say how to make a write, and not what to write. */
const MODE_FIELDS = ['propose', 'emergency', 'force'];

/** The writes whose outcome is unknown, by their content. That may include a secret, so it stays in memory. */
const unconfirmed = new Map<string, { id: string; atMs: number }>();
let hasRepeated = false;

/** `confirm` and `refuse` record that the outcome is known. */
export function beginWrite(request: HttpRequest) {
  for (const [key, { atMs }] of unconfirmed) if (Date.now() - atMs > KEEP_MS) unconfirmed.delete(key);
  const key = describeWrite(request);
  const earlier = unconfirmed.get(key);
  // `randomUUID` is missing on pages that aren't served over HTTPS.
  const id = earlier?.id ?? crypto.getRandomValues(new Uint32Array(4)).join('-');
  unconfirmed.set(key, { id, atMs: Date.now() });
  return {
    id,
    confirm({ isRepeat }: { isRepeat: boolean }) {
      hasRepeated ||= isRepeat;
      unconfirmed.delete(key);
      // After removing something, the user may mean to create the same thing a second time.
      if (request.method === 'DELETE' || request.path.endsWith('/close'))
        for (const other of unconfirmed.keys()) if (isCreation(other, request)) unconfirmed.delete(other);
    },
    refuse() {
      // A refusal says nothing about an earlier try that is still on its way.
      if (earlier === undefined) unconfirmed.delete(key);
    },
  };
}

export function hasUnconfirmedWrite(pathPrefix: string): boolean {
  return [...unconfirmed.keys()].some((key) => key.includes(` ${pathPrefix}`));
}

export function forgetUnconfirmedWrites(): void {
  unconfirmed.clear();
}

/** Whether a write since the last call turned out to have worked on an earlier try. */
export function takeHasRepeated(): boolean {
  const result = hasRepeated;
  hasRepeated = false;
  return result;
}

/** Whether a write could have created what `removal` removed. Any write can create a proposal. */
function isCreation(key: string, removal: HttpRequest): boolean {
  return removal.method !== 'DELETE' || key.includes(` /${removal.path.split('/')[1]}`);
}

function describeWrite({ method, path, body, headers }: HttpRequest): string {
  const [route, search] = path.split('?');
  const query = new URLSearchParams(search);
  for (const field of MODE_FIELDS) query.delete(field);
  return `${method} ${route}?${query} ${headers['if-match']} ${stringifyOrdered(body ?? null)}`;
}
