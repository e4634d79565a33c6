import { readFileSync } from 'node:fs';
import type { OpsRoute } from '@colonnade/service-kit';
import { buildOpenApi } from './build.ts';

/** The page loads nothing from elsewhere, runs nothing inline, and cannot be framed. */
export const PAGE_SECURITY_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; font-src 'self'; img-src 'self'",
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
};

const PAGE_FILES = [
  { path: '/docs', file: 'index.html', contentType: 'text/html; charset=utf-8' },
  { path: '/docs/page.js', file: 'page.js', contentType: 'text/javascript; charset=utf-8' },
  { path: '/docs/page.css', file: 'page.css', contentType: 'text/css; charset=utf-8' },
];

/**
 * Serves the OpenAPI document and its page. They need no token, because a browser following a link sends none and they
 * reveal nothing about the estate.
 */
export function openApiRoutes(): readonly OpsRoute[] {
  // Built on the first request, because most processes are never asked for it.
  let document: string | undefined;
  const pageRoutes = PAGE_FILES.map(({ path, file, contentType }) => {
    const body = readFileSync(new URL(`docs-page/${file}`, import.meta.url), 'utf8');
    return { path, respond: () => ({ status: 200, contentType, body, headers: PAGE_SECURITY_HEADERS }) };
  });
  return [
    {
      path: '/openapi.json',
      respond: () => {
        document ??= JSON.stringify(buildOpenApi());
        return { status: 200, contentType: 'application/json; charset=utf-8', body: document };
      },
    },
    ...pageRoutes,
  ];
}
