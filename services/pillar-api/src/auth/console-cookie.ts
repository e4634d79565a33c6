// The cookie in which a browser keeps the console's sign-in.
import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyRequest } from 'fastify';

/**
 * The console sends its own origin in this header. Other sites cannot send it, because pillar-api does not allow CORS.
 */
const CONSOLE_HEADER = 'colonnade-console';

type Request = Pick<FastifyRequest, 'headers' | 'host' | 'method'>;

export type ConsoleCookie = {
  token: string | undefined;
  /** Returns the Set-Cookie value that stores a token for `lifetimeS` seconds. A lifetime of 0 removes the cookie. */
  format(token: string, lifetimeS: number): string;
};

/**
 * Reads the cookie from a request made by the console.
 * @param publicUrl the `url` in SIGN_IN_FILE, needed behind a proxy that rewrites the Host header
 * @returns undefined if the console's header is missing, in which case the cookie is ignored
 * @throws ColonnadeError `unauthorized` if the request comes from another origin
 */
export function readConsoleCookie(
  request: Request,
  publicUrl: string | undefined,
): ConsoleCookie | undefined {
  const claimedOrigin = request.headers[CONSOLE_HEADER];
  if (claimedOrigin === undefined) return undefined;
  const page = URL.parse(String(claimedOrigin));
  if (page === null || !isSameOrigin(page, request, publicUrl)) {
    const reason = "the console's cookie works only from the API's own origin";
    throw new ColonnadeError('unauthorized', `${reason}: a proxy must forward the Host header`);
  }
  const isSecure = page.protocol === 'https:';
  // Browsers share cookies across a host's ports, so the name includes the port. The `__Host-` prefix stops other hosts
  // in the domain from setting the cookie.
  const name = `${isSecure ? '__Host-' : ''}colonnade${page.port}`;
  const attributes = `Path=/; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`;
  const pairs = request.headers.cookie?.split(/;\s*/u) ?? [];
  return {
    token: pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1),
    format: (token, lifetimeS) => `${name}=${token}; Max-Age=${lifetimeS}; ${attributes}`,
  };
}

function isSameOrigin(page: URL, { headers, host, method }: Request, publicUrl: string | undefined): boolean {
  const isOwnHost =
    page.host === host || (publicUrl !== undefined && page.origin === new URL(publicUrl).origin);
  // Browsers omit Origin only on same-origin GET and HEAD requests.
  const origin = headers.origin ?? (method === 'GET' || method === 'HEAD' ? page.origin : undefined);
  return isOwnHost && origin === page.origin;
}
