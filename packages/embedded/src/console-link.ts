import { randomBytes } from 'node:crypto';
import { writeSecret } from './secrets.ts';
import type { Stack } from './stack.ts';

/**
 * Makes an address that opens a screen of the console as the first admin, once. Earlier addresses stop working.
 * The code stands after `#`, so it is in no request line and no log.
 */
export async function createConsoleLink({ api, secrets }: Stack, screen: string): Promise<string> {
  const code = randomBytes(16).toString('hex');
  await writeSecret(secrets.consoleCodeFile, code);
  return `${api.url}/console/#/${screen}?code=${code}`;
}
