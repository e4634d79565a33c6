import { randomBytes } from 'node:crypto';
import { writeSecret } from './secrets.ts';
import type { Stack } from './stack.ts';

/**
 * Creates a single-use link that opens a console screen as the first admin. Earlier links stop working. The code is in
 * the URL fragment, so it never appears in a request line or a log.
 */
export async function createConsoleSignInLink({ api, secrets }: Stack, screen: string): Promise<string> {
  const code = randomBytes(16).toString('hex');
  await writeSecret(secrets.consoleCodeFile, code);
  return `${api.url}/console/#/${screen}?code=${code}`;
}
