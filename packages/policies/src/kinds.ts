// The console runs this file in the browser, so it imports nothing.

/** The field that a definition of each kind must have. Without it, the pillar is an ordinary key. */
export const REQUIRED_FIELD_BY_KIND = {
  technique: 'instances',
  directive: 'technique',
  rule: 'directives',
} as const;

export type DefinitionKind = keyof typeof REQUIRED_FIELD_BY_KIND;

/** Returns the kind of definition that a pillar name implies, or undefined for an ordinary name. */
export function getDefinitionKind(name: string): DefinitionKind | undefined {
  if (name.startsWith('rule/')) return 'rule';
  if (name.startsWith('directive/')) return 'directive';
  return name.startsWith('technique/') ? 'technique' : undefined;
}
