import { stringifyOrdered } from '../canonical.ts';
import { orderedEntries } from '../key-order.ts';
import type { Value, ValueObject } from '../value.ts';
import { getRecipe } from './generated.ts';
import { decodeOutlineKey, getMarkerContent, getMarkerTag } from './markers.ts';

/** Formats an outline as one line of tagged YAML. A `!generate` shows only its recipe. */
export function formatOutline(outline: Value): string {
  if (typeof outline !== 'object' || outline === null) return stringifyOrdered(outline);
  if (Array.isArray(outline)) return `[${outline.map(formatOutline).join(', ')}]`;
  if (getMarkerTag(outline) !== undefined) return formatMarker(outline);
  const members = orderedEntries(outline).map(
    ([key, member]) => `${stringifyOrdered(decodeOutlineKey(key) ?? key)}: ${formatOutline(member)}`,
  );
  return `{${members.join(', ')}}`;
}

function formatMarker(marker: ValueObject): string {
  const tag = getMarkerTag(marker);
  const content = getMarkerContent(marker);
  switch (tag) {
    case '!int':
      return typeof content === 'string' ? content : formatOutline(content);
    case '!binary':
      return `!!binary ${stringifyOrdered(content)}`;
    case '!sealed':
      return `${tag} ${String(content)}`;
    case '!secret':
    case '!remove':
      return tag;
    default:
      return `${tag} ${formatOutline(tag === '!generate' ? getRecipe(marker) : content)}`;
  }
}
