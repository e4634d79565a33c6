import type { Writable } from 'node:stream';
import { styleText } from 'node:util';

export type Narrator = Record<'heading' | 'say' | 'command' | 'output', (text: string) => void>;

/** Sentences are wrapped at this width. Commands and their output never are, so that they can be copied. */
const LINE = /(.{1,100})(?: |$)/gu;

export function createNarrator(stream: Writable): Narrator {
  const style = (format: Parameters<typeof styleText>[0], text: string) =>
    styleText(format, text, { stream });
  return {
    heading: (text) => stream.write(`\n${style('bold', `== ${text}`)}\n`),
    say: (text) => stream.write(`\n${text.replace(LINE, '$1\n')}`),
    command: (text) => stream.write(`  $ ${style('cyan', text)}\n`),
    output(text) {
      if (text.trim() !== '') stream.write(`${text.trimEnd().replace(/^(?=.)/gmu, '  ')}\n`);
    },
  };
}
