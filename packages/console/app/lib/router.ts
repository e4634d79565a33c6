import { signal } from '@preact/signals';

type Query = Record<string, string | undefined>;

/** The URL fragment, which holds the screen, key, time and filters. It never contains a pillar's value. */
export const route = signal(readRoute());

addEventListener('hashchange', () => {
  route.value = readRoute();
});

/** Builds the URL of a screen, omitting empty query fields. */
export function linkTo(path: readonly string[], query: Query = {}): string {
  const fields = Object.entries(query).filter((field): field is [string, string] => Boolean(field[1]));
  return `#/${path.map(encodeURIComponent).join('/')}${fields.length > 0 ? `?${new URLSearchParams(fields)}` : ''}`;
}

export function navigate(link: string): void {
  location.hash = link;
}

/** Updates query fields without adding an entry to the browser's history. */
export function setQuery(change: Query): void {
  const { path, query } = readRoute();
  history.replaceState(null, '', linkTo(path, { ...query, ...change }));
  route.value = readRoute();
}

function readRoute(): { path: string[]; query: Query } {
  const [path = '', query] = location.hash.slice(2).split('?');
  return {
    path: path.split('/').filter(Boolean).map(decodePart),
    query: Object.fromEntries(new URLSearchParams(query)),
  };
}

/** Decodes part of a URL, tolerating a truncated link that ends in the middle of an escape sequence. */
function decodePart(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
