import { orderedText } from '../canonical.ts';
import { entriesOf } from '../order.ts';
import type { Value, ValueObject } from '../value.ts';
import { recipeOf } from './generated.ts';
import { contentOf, readKey, tagOf } from './markers.ts';

/** Formats an outline as one line of tagged YAML. A `!generate` shows only its recipe. */
export function outlineText(outline: Value): string {
  if (typeof outline !== 'object' || outline === null) return orderedText(outline);
  if (Array.isArray(outline)) return `[${outline.map(outlineText).join(', ')}]`;
  if (tagOf(outline) !== undefined) return formatMarker(outline);
  const members = entriesOf(outline).map(
    ([key, member]) => `${orderedText(readKey(key) ?? key)}: ${outlineText(member)}`,
  );
  return `{${members.join(', ')}}`;
}

function formatMarker(marker: ValueObject): string {
  const [tag, content] = [tagOf(marker), contentOf(marker)];
  switch (tag) {
    case '!int':
      return typeof content === 'string' ? content : outlineText(content);
    case '!binary':
      return `!!binary ${orderedText(content)}`;
    case '!sealed':
      return `${tag} ${String(content)}`;
    case '!secret':
    case '!remove':
      return tag;
    default:
      return `${tag} ${outlineText(tag === '!generate' ? recipeOf(marker) : content)}`;
  }
}
