import { ColonnadeError } from '@colonnade/contracts';
import { findMarkerTags } from '@colonnade/value';
import type { Output } from './output.ts';

/**
 * Warns about YAML tags in input that will be stored as plain text.
 * @throws ColonnadeError `value_invalid` for `!secret`
 */
export function checkUnparsedYamlTags(out: Pick<Output, 'note'>, source: string, text: string): void {
  const tags = findMarkerTags(text);
  const advice = 'use --as yaml to parse its tags, or --as text to keep it as text';
  if (tags.includes('!secret'))
    throw new ColonnadeError(
      'value_invalid',
      `${source} is read as text, so its !secret would stay readable; nothing was stored: ${advice}`,
    );
  if (tags.length > 0)
    out.note(`warning: ${source} is read as text, although it contains ${tags.join(', ')}: ${advice}`);
}
