import { describeNormalizedScalar, describeSecretYamlOmission } from './describe.ts';
import type { ParsedInput, YamlOmission } from './parse-input.ts';

/**
 * Finds the first secret that YAML has truncated or respelled. Callers must refuse it, because nobody sees a secret
 * once it is stored. The reason never quotes a value.
 */
export function findMisreadSecret(
  { respellings = [], omissions = [] }: Partial<Pick<ParsedInput, 'respellings' | 'omissions'>>,
  isSecret: (path: NonNullable<YamlOmission['path']>) => boolean,
): { line: number; reason: string } | undefined {
  // A finding without a path is a number in JSON, which can't be mistaken for text.
  const isInSecret = ({ path }: Pick<YamlOmission, 'path'>) => path !== undefined && isSecret(path);
  const omission = omissions.find((finding) => finding.kind !== 'empty' && isInSecret(finding));
  if (omission !== undefined) {
    const alternative = omission.kind === 'comment' ? ', or put a real comment on its own line' : '';
    return { line: omission.line, reason: describeSecretYamlOmission(omission) + alternative };
  }
  const respelling = respellings.find(isInSecret);
  if (respelling === undefined) return undefined;
  const alternative =
    typeof respelling.value === 'boolean' ? 'true or false' : 'the number in its shortest form';
  const reason = `in a secret, ${describeNormalizedScalar(respelling, true)}, or else write ${alternative}`;
  return { line: respelling.line, reason };
}
