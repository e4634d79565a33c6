import { ColonnadeError } from '@colonnade/contracts';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { TokenDraft } from '../auth/api-token.ts';
import { type ConsoleCookie, readConsoleCookie } from '../auth/console-cookie.ts';
import { extractToken } from '../auth/workload.ts';
import { requireCaller } from '../http/app.ts';
import { type SignInDeps, tradeToken } from '../identity/sign-ins.ts';

const PATH = '/console/cookie';

/**
 * Registers the routes that manage the console's sign-in cookie, which the console's script cannot read or change
 * itself.
 */
export function registerCookieRoutes(
  app: FastifyInstance,
  deps: SignInDeps,
  publicUrl: string | undefined,
): void {
  const requireCookie = (request: FastifyRequest): ConsoleCookie => {
    const cookie = readConsoleCookie(request, publicUrl);
    if (cookie !== undefined) return cookie;
    throw new ColonnadeError(
      'bad_request',
      'this path is only for the console and requires the Colonnade-Console header',
    );
  };
  const anonymousRoute = { config: { permission: 'anonymous', scope: 'none' } } as const;
  const signedInRoute = {
    config: { permission: 'self:read', scope: 'none', team: 'public', audit: { floor: true } },
  } as const;

  // If the console called /whoami instead, every visit by a signed-out user would be recorded as a denial.
  app.get(PATH, anonymousRoute, async (request) => ({ present: requireCookie(request).token !== undefined }));
  app.post(PATH, signedInRoute, async (request, reply) => {
    const cookie = requireCookie(request);
    const { principal, call } = requireCaller(request);
    const { token, record } =
      principal.signIn === undefined
        ? await tradeToken(deps, principal, call)
        : { token: extractToken(request.headers), record: principal.signIn };
    return reply
      .code(204)
      .header('set-cookie', cookie.format(token, getRemainingSeconds(record)))
      .send();
  });
  app.delete(PATH, anonymousRoute, (request, reply) =>
    reply.code(204).header('set-cookie', requireCookie(request).format('', 0)).send(),
  );
}

function getRemainingSeconds({ expiresAtMs = 0 }: TokenDraft): number {
  return Math.ceil((expiresAtMs - Date.now()) / 1000);
}
