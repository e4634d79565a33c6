import { hash, timingSafeEqual } from 'node:crypto';
import { statSync, unlinkSync } from 'node:fs';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { readPrivateText } from '@colonnade/service-kit';
import type { FastifyRequest } from 'fastify';
import type { PillarApiConfig } from '../config.ts';

export type SignInFiles = Pick<PillarApiConfig, 'consoleCodeFile' | 'bootstrapTokenFile'>;

const LOOPBACK: ReadonlySet<unknown> = new Set(['127.0.0.1', '::1', '::ffff:127.0.0.1']);
const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'x-real-ip'];

/**
 * Exchanges the code in the link printed by `npm start` for the first admin token, and deletes the code's file. The
 * function is synchronous, so two requests cannot both use the code.
 * @throws ColonnadeError `unauthorized` if the code is wrong, used or expired, or the request comes from another host
 */
export function redeemConsoleCode(
  { consoleCodeFile: file, bootstrapTokenFile }: SignInFiles,
  { headers, socket }: FastifyRequest,
): string {
  const isLocal = LOOPBACK.has(socket.remoteAddress) && !PROXY_HEADERS.some((name) => name in headers);
  if (!isLocal || !file || !bootstrapTokenFile || !isValidCode(file, headers.authorization ?? ''))
    throw new ColonnadeError(
      'unauthorized',
      'the code can be used only once, within an hour, and only from this host',
    );
  unlinkSync(file);
  return readPrivateText(bootstrapTokenFile, 'BOOTSTRAP_TOKEN_FILE');
}

function isValidCode(file: string, authorization: string): boolean {
  const writtenMs = statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (Date.now() - writtenMs > LIMITS.consoleCodeMs) return false;
  const expected = `Bearer ${readPrivateText(file, 'CONSOLE_CODE_FILE')}`;
  return timingSafeEqual(hash('sha256', expected, 'buffer'), hash('sha256', authorization, 'buffer'));
}
