// Someone may be searching for a leaked password, so a record shows which filters they used, but not the text.
import { SECRET_MASK } from '@colonnade/contracts';

const SEARCH_PARAMETERS: readonly string[] = ['search', 'match'];
/** We never read these, but a misconfigured OAuth client may put its credentials in the URL. */
const CREDENTIAL_PARAMETERS: readonly string[] = ['client_secret', 'access_token'];
/** Every other parameter of a search of the audit log takes any text. */
const AUDIT_SEARCH_OPTIONS: readonly string[] = [
  'kind',
  'since',
  'until',
  'limit',
  'cursor',
  'notes',
  'routine',
];

export function maskSearchText(url: string): string {
  const start = url.indexOf('?');
  if (start < 0) return url;
  const path = url.slice(0, start);
  const pairs = url
    .slice(start + 1)
    .split('&')
    .map((pair) => {
      const [[name, text] = ['', '']] = new URLSearchParams(pair);
      return (isSearchText(path, name) || CREDENTIAL_PARAMETERS.includes(name)) && text !== ''
        ? `${pair.slice(0, pair.indexOf('='))}=${SECRET_MASK}`
        : pair;
    });
  return `${path}?${pairs.join('&')}`;
}

function isSearchText(path: string, parameter: string): boolean {
  if (path === '/audit') return !AUDIT_SEARCH_OPTIONS.includes(parameter);
  return SEARCH_PARAMETERS.includes(parameter) || (path === '/history/deleted' && parameter === 'name');
}
