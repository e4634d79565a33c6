// The names under `colonnade_secret/` that nobody could mean. Those that are already stored keep working.
import { LOOKUP_ENV_SEPARATOR, LOOKUP_PILLAR_PREFIX, zEnvName } from '@colonnade/contracts';
import { BASE_ENV } from '@colonnade/merge';

/** Joiners and the emoji selector are part of the spelling after a non-ASCII letter or an emoji. */
const INVISIBLE =
  /(?! |(?<=(?!\p{ASCII})[\p{L}\p{M}\p{Emoji}])(?:\u200c|\u200d|\ufe0f))[\p{Default_Ignorable_Code_Point}\p{Cf}\p{Cc}\p{Z}]/gu;

/** @param pillarName begins with the prefix */
export function describeLookupNameProblem(pillarName: string): string | undefined {
  const problem = findProblem(pillarName.slice(LOOKUP_PILLAR_PREFIX.length));
  const shownName = pillarName.replaceAll(INVISIBLE, (character) => `<${formatCodePoint(character)}>`);
  return problem && `"${shownName}" is not a valid name for a lookup secret: ${problem}`;
}

function findProblem(text: string): string | undefined {
  const [name = '', env, ...otherEnvs] = text.split(LOOKUP_ENV_SEPARATOR);
  if (name === '') return `add the name that the pillar tree uses, as in ${LOOKUP_PILLAR_PREFIX}db/password`;
  if (text.search(INVISIBLE) >= 0) return 'it contains an invisible character. Type the name again';
  if (name !== name.trim()) return 'the name begins or ends with a space. Remove it';
  if (name.startsWith(LOOKUP_PILLAR_PREFIX)) return `it has ${LOOKUP_PILLAR_PREFIX} twice. Remove one`;
  if (env === undefined) return undefined;
  if (otherEnvs.length > 0)
    return `it has ${LOOKUP_ENV_SEPARATOR} twice, but a value belongs to one environment`;
  if (env === BASE_ENV) return `${BASE_ENV} uses the shared value, so leave the environment out`;
  const [issue] = zEnvName.safeParse(env).error?.issues ?? [];
  return issue && `the ${issue.message}`;
}

function formatCodePoint(character: string): string {
  return `U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}`;
}
