import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Route } from './route.ts';

/**
 * Registers a route. A route with its own parser gets a separate Fastify scope, so that all other routes accept only
 * JSON.
 */
export function registerRouteWithParser(
  app: FastifyInstance,
  parse: Route['parse'],
  register: (scope: FastifyInstance) => void,
): void {
  if (parse === undefined) {
    register(app);
    return;
  }
  app.register(async (scope) => {
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser(
      '*',
      { parseAs: 'buffer' },
      async ({ headers }: FastifyRequest, body: Buffer) => {
        const tree = parse(headers, body);
        return tree === undefined ? undefined : { tree };
      },
    );
    register(scope);
  });
}
