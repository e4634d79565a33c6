import { signal } from '@preact/signals';

type Query = Record<string, string | undefined>;

/** The part of the address after `#`: screen, key, time and filters. It never holds a value. */
export const address = signal(readAddress());

addEventListener('hashchange', () => {
  address.value = readAddress();
});

/** The address of a screen. Empty fields of the query are left out. */
export function linkTo(path: readonly string[], query: Query = {}): string {
  const fields = Object.entries(query).filter((field): field is [string, string] => Boolean(field[1]));
  return `#/${path.map(encodeURIComponent).join('/')}${fields.length > 0 ? `?${new URLSearchParams(fields)}` : ''}`;
}

export function go(link: string): void {
  location.hash = link;
}

/** Changes fields of the query, without a new entry in the browser's history. */
export function setQuery(change: Query): void {
  const { path, query } = readAddress();
  history.replaceState(null, '', linkTo(path, { ...query, ...change }));
  address.value = readAddress();
}

function readAddress(): { path: string[]; query: Query } {
  const [path = '', query] = location.hash.slice(2).split('?');
  return {
    path: path.split('/').filter(Boolean).map(decodePart),
    query: Object.fromEntries(new URLSearchParams(query)),
  };
}

/** A link that was cut off may end in half an escape. */
function decodePart(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
