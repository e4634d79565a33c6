// The cookie in which a browser keeps the console's sign-in.
import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyRequest } from 'fastify';

/** The console sends its own origin in this header. Another site cannot send it, since pillar-api allows no CORS. */
const CONSOLE_HEADER = 'colonnade-console';

type Request = Pick<FastifyRequest, 'headers' | 'host' | 'method'>;

export type ConsoleCookie = {
  /** The token in the cookie, if there is one. */
  token: string | undefined;
  /** The value of Set-Cookie that keeps a token for so many seconds. With 0 it removes the cookie. */
  write(token: string, lifeS: number): string;
};

/**
 * The cookie of a request from the console.
 * @param publicUrl `url` of SIGN_IN_FILE, for a proxy that changes the Host header
 * @returns undefined without the console's header: the cookie then counts for nothing
 * @throws ColonnadeError `unauthorized` if the request comes from another origin
 */
export function consoleCookieOf(request: Request, publicUrl: string | undefined): ConsoleCookie | undefined {
  const claimed = request.headers[CONSOLE_HEADER];
  if (claimed === undefined) return undefined;
  const page = URL.parse(String(claimed));
  if (page === null || !comesFrom(page, request, publicUrl)) {
    const why = "the console's cookie works only from the API's own origin";
    throw new ColonnadeError('unauthorized', `${why}: a proxy must pass the Host header on`);
  }
  const isSecure = page.protocol === 'https:';
  // Browsers share cookies between the ports of a host. With `__Host-`, no other host of the domain can set ours.
  const name = `${isSecure ? '__Host-' : ''}colonnade${page.port}`;
  const attributes = `Path=/; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`;
  const pairs = request.headers.cookie?.split(/;\s*/u) ?? [];
  return {
    token: pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1),
    write: (token, lifeS) => `${name}=${token}; Max-Age=${lifeS}; ${attributes}`,
  };
}

function comesFrom(page: URL, { headers, host, method }: Request, publicUrl: string | undefined): boolean {
  const isOwn = page.host === host || (publicUrl !== undefined && page.origin === new URL(publicUrl).origin);
  // Browsers leave Origin out only where a page reads from its own origin.
  const origin = headers.origin ?? (method === 'GET' || method === 'HEAD' ? page.origin : undefined);
  return isOwn && origin === page.origin;
}
