import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { defineCommand } from '../command.ts';
import { writeNewFile } from '../new-file.ts';
import { escapeText } from '../terminal/escape.ts';
import { inferFileFormat } from '../terminal/input.ts';
import type { Output } from '../terminal/output.ts';

const MIB = 1024 * 1024;
export const exportCommand = defineCommand({
  path: 'export',
  summary: 'export all pillars, collections and minions as YAML or JSON',
  details:
    'Secrets are exported encrypted, which requires the secret:reveal permission. --secrets omit leaves them out. An interrupted export fails and leaves no --output-file behind.',
  options: {
    format: {
      value: 'FORMAT',
      choices: ['yaml', 'json'],
      help: 'yaml, or json with one record per line (default: from the --output-file extension, else yaml)',
    },
    secrets: { value: 'HOW', choices: ['sealed', 'omit'], help: 'sealed (default), or omit' },
    'output-file': { value: 'FILE', help: 'write to a new file with mode 0600' },
  },
  examples: [
    ['export --output-file estate.yaml', 'to a private file'],
    ['export --secrets omit --format json', 'to standard output'],
  ],
  async run({ api, out, json, signal }, { options }) {
    const file = options['output-file'];
    const fileFormat = file === undefined ? undefined : inferFileFormat(file);
    const format = options.format ?? (json || fileFormat === 'json' ? 'json' : 'yaml');
    const response = await api().stream('GET /export', { query: { format, secrets: options.secrets } });
    using progress = createProgress();
    let bytes = 0;
    async function* download(): AsyncGenerator<Uint8Array> {
      for await (const chunk of response.body ?? []) {
        signal.throwIfAborted();
        bytes += chunk.length;
        progress.update(`${(bytes / MIB).toFixed(1)} MiB`);
        yield chunk;
      }
    }
    try {
      await (file === undefined ? print(out, download()) : writeNewFile(file, download()));
    } catch (cause) {
      if (signal.aborted || cause instanceof ColonnadeError) throw cause;
      throw new ColonnadeError(
        'unavailable',
        `the export was cut off after ${formatQuantity(bytes, 'byte')}`,
        {
          cause,
        },
      );
    }
  },
});

async function print(out: Output, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const decoder = new TextDecoder();
  for await (const chunk of chunks)
    await out.write(out.isTerminal ? escapeText(decoder.decode(chunk, { stream: true })) : chunk);
}
