// Describes the secrets that pillar trees look up, for the CLI and the console. This file also runs in the browser.
import type { ExplainResponse } from '@colonnade/contracts';
import {
  getLookupName,
  type Lookup,
  parseLookupPillarName,
  toLookupPillarName,
} from '@colonnade/contracts/lookup-names';
import { formatQuantity } from '@colonnade/contracts/plural';
import { formatShortList } from '@colonnade/contracts/short-list';
import { formatName, type Value } from '@colonnade/value/json';
import { createMarker, getMarkerContent, getMarkerTag, getRecipe, isMarker } from '@colonnade/value/outline';

type NamedPillar = { name: string; hidden?: boolean | undefined };
type Audience = {
  envs: readonly string[];
  other_envs: boolean;
} & Record<'reached' | 'users' | 'assumed_users', number | bigint>;

const MAX_NAMES_SHOWN = 5;

export function isLookupPillar({ name, hidden }: NamedPillar): boolean {
  return hidden === true && getLookupName(name) !== undefined;
}

/** Whether a minion may have a pillar that a team's explanation doesn't list. */
export function mayBeWithheld(withheld: ExplainResponse['withheld'], name: string): boolean {
  return withheld !== undefined && (withheld.names.includes(name) || getLookupName(name) !== undefined);
}

export function describeWithheldKeys({ scopes, names }: NonNullable<ExplainResponse['withheld']>): string {
  const collections = scopes.map((scope) => scope.replace(/^collection:([^;]*).*/u, '$1')).join(', ');
  const summary = `Not shown: the hidden pillars of ${collections}, which your team may not read`;
  if (names.length === 0) return `${summary}.`;
  return `${summary}, and ${formatShortList(names.map(formatName), MAX_NAMES_SHOWN)}, which may depend on them.`;
}

/** Returns the Jinja that puts a lookup secret into a YAML file. */
export function formatLookupExpression(pillarName: string, outline: Value = null): string {
  const call = `salt['colonnade.secret']('${getLookupName(pillarName)?.replaceAll(/['\\]/gu, '\\$&')}')`;
  if (
    isMarker(outline) &&
    [outline, getMarkerContent(outline)].some((part) => getMarkerTag(part) === '!binary')
  )
    return `!!binary {{ ${call} | base64_encode }}`;
  return `{{ ${call} | ${isScalar(outline) ? 'yaml_encode' : 'yaml'} }}`;
}

/** Returns the Jinja for bytes if the secret may be binary. Encryption hides its type. */
export function formatBinaryAlternative(pillarName: string, outline: Value = null): string | undefined {
  if (getMarkerTag(outline) !== '!sealed') return undefined;
  return formatLookupExpression(pillarName, createMarker('!binary', ''));
}

function isScalar(outline: Value): boolean {
  if (typeof outline !== 'object' || outline === null) return true;
  if (!isMarker(outline)) return false;
  if (getMarkerTag(outline) !== '!generate') return true;
  const { type, previous } = getRecipe(outline);
  return type === 'password' && previous !== true;
}

/** Returns the tree's name and the environment of a lookup secret's value, or undefined for any other pillar. */
export function toLookup(pillar: NamedPillar): Lookup | undefined {
  return pillar.hidden ? parseLookupPillarName(pillar.name) : undefined;
}

/** Names a pillar in a sentence. A lookup secret has the tree's name, as in `pay/key (stage)`. */
export function formatPillarName(pillarName: string): string {
  const { name = pillarName, env } = parseLookupPillarName(pillarName) ?? {};
  return formatName(name) + (env === undefined ? '' : ` (${formatName(env)})`);
}

/**
 * Finds a name's values in all scopes. The shared ones come first, and then each environment's.
 * @param search lists the pillars whose names have a prefix
 */
export async function findSecretValues<Pillar extends NamedPillar & { pillarenv: string }>(
  name: string,
  search: (prefix: string) => Promise<Pillar[]>,
): Promise<Pillar[]> {
  const pillars = await search(toLookupPillarName({ name }));
  return pillars
    .filter((pillar) => toLookup(pillar)?.name === name)
    .sort((a, b) => a.name.localeCompare(b.name) || a.pillarenv.localeCompare(b.pillarenv));
}

/** Returns a phrase such as `base, stage` for the Salt environments whose files get a value. */
export function describeServedEnvs({ envs, other_envs }: Audience): string {
  return other_envs
    ? 'every environment'
    : formatShortList(envs.map(formatName), MAX_NAMES_SHOWN) || 'no environment';
}

/** Returns a phrase such as `used by 2 of 40 minions`. */
export function describeUsers({ reached, users, assumed_users: assumed }: Audience): string {
  if (Number(reached) === 0) return 'no registered minion that you may see can look it up';
  const known = `used by ${users} of ${formatQuantity(Number(reached), 'minion')}`;
  return Number(assumed) === 0 ? known : `${known}, and perhaps by ${assumed} whose use is not known yet`;
}
