// Warnings about values that can be saved but may not mean what the user intended.
import { describeNormalizedScalar, type Value } from '@colonnade/value/json';
import {
  describeFieldPath,
  findField,
  getMarkerContent,
  listMarkers,
  outlineToValue,
} from '@colonnade/value/outline';
import type { EditorContent, EditorDiagnostic, ParsedEditorContent } from './content.ts';

/** Returns the parse error, or warnings about places where the parsed value differs from what was typed. */
export function getTextDiagnostics(
  { text, syntax }: EditorContent,
  parsed: ParsedEditorContent,
  isSecret: boolean,
): EditorDiagnostic[] {
  const { value = null, problem, respellings = [] } = parsed;
  if (problem !== undefined) return [{ ...problem, text: `This cannot be saved: ${problem.text}` }];
  const toLineDiagnostic = (line: number, message: string): EditorDiagnostic => ({
    line,
    text: `Line ${line}: ${message}`,
  });
  const isFolded = syntax === 'yaml' && typeof value === 'string' && /^[^"'|>].*\n./su.test(text.trim());
  return [
    ...(isFolded ? [{ text: 'YAML joins these lines. To keep them, choose “Text”' }] : []),
    ...respellings.map((respelling) =>
      toLineDiagnostic(respelling.line, describeNormalizedScalar(respelling, isSecret)),
    ),
  ];
}

/** Warns about secrets and generated values that a change would lose. */
export function getLostSecretWarnings(before: Value, after: Value): EditorDiagnostic[] {
  return [
    ...findSecretsBecomingPlain(before, after).map(
      (path) => `${path} is secret, so write !secret before its new value`,
    ),
    ...findDroppedRecipes(before, after).map((path) => `The generated value at ${path} is dropped`),
  ].map((text) => ({ text }));
}

export function findMissingSecrets(outline: Value): EditorDiagnostic[] {
  return listMarkers(outline)
    .filter(({ tag, marker }) => tag === '!secret' && getMarkerContent(marker) === null)
    .map(({ path }) => ({ text: `Type the secret for ${describeFieldPath(path)} after its !secret` }));
}

export function hasNewSecret(outline: Value): boolean {
  return listMarkers(outline).some(
    ({ tag, marker }) => tag === '!secret' && getMarkerContent(marker) !== null,
  );
}

export function hasSecretFields(outline: Value): boolean {
  return listMarkers(outline).some(
    ({ tag }) => tag === '!sealed' || tag === '!secret' || tag === '!generate',
  );
}

/**
 * Returns the paths of secret fields that would become plain values. List items are skipped, because they may have
 * moved.
 */
export function findSecretsBecomingPlain(before: Value, after: Value): string[] {
  return listMarkers(before).flatMap(({ tag, path }) => {
    const keys = path.filter((step) => typeof step === 'string');
    const isSecret = tag === '!sealed' || tag === '!secret';
    const newValue = isSecret && keys.length === path.length ? findField(after, keys)?.value : undefined;
    return newValue === undefined || outlineToValue(newValue) === undefined ? [] : [describeFieldPath(path)];
  });
}

/** Returns the paths of generated values that would be lost. Moving a recipe to another path also loses its value. */
function findDroppedRecipes(before: Value, after: Value): string[] {
  const oldPaths = listRecipePaths(before);
  const newPaths = listRecipePaths(after);
  return oldPaths.filter((path) => !newPaths.includes(path));
}

function listRecipePaths(outline: Value): string[] {
  return listMarkers(outline)
    .filter(({ tag }) => tag === '!generate')
    .map(({ path }) => describeFieldPath(path));
}
