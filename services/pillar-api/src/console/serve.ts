import { hash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { loadConsoleFiles } from '@colonnade/console';
import { ColonnadeError } from '@colonnade/contracts';
import { coalesceCalls } from '@colonnade/service-kit';
import type { FastifyInstance } from 'fastify';
import { PAGE_SECURITY_HEADERS } from '../openapi/serve.ts';
import { redeemConsoleCode, type SignInFiles } from './sign-in.ts';

const HEADERS = {
  ...PAGE_SECURITY_HEADERS,
  'content-security-policy': `${PAGE_SECURITY_HEADERS['content-security-policy']}; require-trusted-types-for 'script'; trusted-types 'none'`,
  'cache-control': 'no-cache',
  vary: 'accept-encoding',
};

/**
 * Serves the console without authentication, because its files reveal nothing about the estate. They are loaded on the
 * first request.
 */
export function serveConsole(app: FastifyInstance, signInFiles: SignInFiles): void {
  const anonymousRoute = { config: { permission: 'anonymous', scope: 'none' } } as const;
  const build = coalesceCalls(prepareFiles);
  let files: Awaited<ReturnType<typeof build>> | undefined;
  app.get('/console', anonymousRoute, (_request, reply) => reply.redirect('console/'));
  app.get<{ Params: { name: string } }>(
    '/console/:name',
    anonymousRoute,
    async ({ params, headers }, reply) => {
      files ??= await build();
      const file = files.get(params.name || 'index.html');
      if (file === undefined) throw new ColonnadeError('not_found', 'there is no such path');
      reply.headers({ ...HEADERS, etag: file.etag, 'content-type': file.mediaType });
      if (headers['if-none-match'] === file.etag) return reply.code(304).send();
      if (!/\bgzip\s*(?:,|$)/u.test(String(headers['accept-encoding']))) return file.bytes;
      return reply.header('content-encoding', 'gzip').send(file.gzipped);
    },
  );
  if (signInFiles.consoleCodeFile === undefined) return;
  const auditedRoute = { config: { ...anonymousRoute.config, audit: { floor: true } } };
  app.post('/console/sign-in', auditedRoute, async (request) => ({
    token: redeemConsoleCode(signInFiles, request),
  }));
}

async function prepareFiles() {
  const prepared = (await loadConsoleFiles()).map((file) => {
    const etag = `W/"${hash('sha256', file.bytes, 'base64url')}"`;
    return [file.name, { ...file, etag, gzipped: gzipSync(file.bytes) }] as const;
  });
  return new Map(prepared);
}
