import { open, rename, rm } from 'node:fs/promises';
import { ColonnadeError, quantity } from '@colonnade/contracts';
import { defineCommand } from '../command.ts';
import { refuseFile } from '../errors.ts';
import { escapeText } from '../terminal/escape.ts';
import { formatOfFile } from '../terminal/input.ts';
import { createProgress } from '../terminal/output.ts';

const MIB = 1024 * 1024;
export const exportCommand = defineCommand({
  path: 'export',
  summary: 'export all pillars, collections and minions as YAML or JSON',
  details:
    'Secrets are exported encrypted, which needs the permission secret:reveal. --secrets omit leaves them out. An interrupted export fails, and leaves no --output-file.',
  options: {
    format: {
      value: 'FORMAT',
      choices: ['yaml', 'json'],
      help: 'yaml, or json: one record a line (default: by the name of --output-file, else yaml)',
    },
    secrets: { value: 'HOW', choices: ['sealed', 'omit'], help: 'sealed (default), or omit' },
    'output-file': { value: 'FILE', help: 'write to a new file with mode 0600' },
  },
  examples: [
    ['export --output-file estate.yaml', 'into a private file'],
    ['export --secrets omit --format json', 'on standard output'],
  ],
  async run({ api, out, json, signal }, { options }) {
    const file = options['output-file'];
    const named = file === undefined ? undefined : formatOfFile(file);
    const format = options.format ?? (json || named === 'json' ? 'json' : 'yaml');
    const response = await api().stream('GET /export', { query: { format, secrets: options.secrets } });
    const draft = file === undefined ? undefined : await openDraft(file);
    using progress = createProgress();
    let bytes = 0;
    const decoder = new TextDecoder();
    try {
      for await (const chunk of response.body ?? []) {
        signal.throwIfAborted();
        bytes += chunk.length;
        if (file !== undefined || !out.isTerminal) progress.say(`${(bytes / MIB).toFixed(1)} MiB`);
        if (draft !== undefined) await draft.handle.writeFile(chunk);
        else await out.write(out.isTerminal ? escapeText(decoder.decode(chunk, { stream: true })) : chunk);
      }
      await draft?.finish();
    } catch (cause) {
      await draft?.drop();
      if (signal.aborted || cause instanceof ColonnadeError) throw cause;
      throw new ColonnadeError('unavailable', `the export was cut off after ${quantity(bytes, 'byte')}`, {
        cause,
      });
    }
  },
});

/** @throws ColonnadeError `misconfigured` when it cannot be made, or is there already */
async function openDraft(file: string) {
  const refuse = refuseFile(file, 'cannot be created');
  // The name is taken at once, so that nobody else's file is overwritten at the end.
  await (await open(file, 'wx', 0o600).catch(refuse)).close();
  const draft = `${file}.part`;
  const handle = await open(draft, 'wx', 0o600).catch(async (thrown) => {
    await rm(file, { force: true });
    return refuse(thrown);
  });
  return {
    handle,
    async finish() {
      await handle.sync();
      await handle.close();
      await rename(draft, file);
    },
    async drop() {
      await handle.close();
      await rm(draft, { force: true });
      await rm(file, { force: true });
    },
  };
}
