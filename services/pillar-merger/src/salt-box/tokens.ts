import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { readPrivateText } from '@colonnade/service-kit';

const SETTING = 'SALT_BOX_TOKENS_DIR';
const TOKEN_PATTERN = /^[\w-]+\.[\w-]+\.[\w-]+$/u;

/**
 * Reads a master's token. Each request reads the file again, so a new token needs no restart.
 * @param master a valid master id, which cannot escape the folder
 * @throws ColonnadeError `misconfigured`, naming the file
 */
export function readMasterToken(dir: string, master: string): string {
  const file = path.join(dir, master);
  const token = readPrivateText(file, SETTING).trim();
  // Check the format, because the caller chooses the file name and the folder may hold other secrets.
  if (TOKEN_PATTERN.test(token)) return token;
  throw new ColonnadeError('misconfigured', `${SETTING}: ${file} does not contain a master's token`);
}
