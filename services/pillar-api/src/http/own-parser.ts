import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Route } from './route.ts';

/** Registers a route. One with a parser of its own gets a scope of its own, so that all others take JSON only. */
export function withParser(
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
