import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import type { Stack } from '@colonnade/embedded';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';

/** Sets up a developer's folder, and the service `shop`, which subscribes to its own events. */
export async function setUpClientProject(stack: Stack) {
  const dir = path.join(stack.dir, 'project');
  await mkdir(dir);
  const { key } = await createExchangeTestClient(stack).register('shop', {
    types: [{ type: 'order.placed' }],
    subscription: { events: ['shop:order.*'] },
  });
  const env = { COLONNADE_URL: stack.api.url, TOKEN: stack.secrets.adminToken, KEY: key };
  return {
    dir,
    documentUrl: `${stack.api.url}/openapi.json`,
    run: (command: string, ...args: string[]) =>
      promisify(execFile)(command, args, { cwd: dir, env }).catch(({ message, stdout }) =>
        assert.fail(`${message}${stdout}`),
      ),
    /** Saves a page's first code block in the given language. */
    async saveExample(page: string, language: string, file: string): Promise<void> {
      const text = await readFile(new URL(`../../../../docs/${page}`, import.meta.url), 'utf8');
      const code = text.split(`\`\`\`${language}\n`)[1]?.split('```')[0];
      await writeFile(path.join(dir, file), code ?? assert.fail(`${page} has no ${language} block`));
    },
  };
}
