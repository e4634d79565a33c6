import { hash } from 'node:crypto';
import type { Provenance, SecretSources } from '@colonnade/contracts';
import { listCanonicalMembers, stringifyCanonical, stringifyOrdered, type Value } from '@colonnade/value';

export type CompiledPillar = {
  pillar: Value;
  secrets: readonly string[];
  sources?: SecretSources | undefined;
  provenance?: Provenance | undefined;
};
type Pillar = { readonly [name: string]: Value };

/**
 * Returns the text of a minion's policy file, and a digest of its `toComparableContent` for comparing policies. Each
 * value is serialized only once.
 */
export function serializePolicy({ pillar, secrets, sources, provenance }: CompiledPillar): {
  text: string;
  digest: string;
} {
  const sealed = new Set(secrets);
  // Joined rather than appended, because V8 keeps an appended string as a tree, which is many times as large.
  const members: string[] = [];
  let content = '';
  for (const member of listCanonicalMembers(pillar as Pillar)) {
    const { name } = member;
    const isSecret = sealed.has(name);
    const key = `${members.length === 0 ? '' : ','}${stringifyCanonical(name)}:`;
    const comparableText = isSecret
      ? stringifyCanonical(extractCiphertext((pillar as Pillar)[name] as Value))
      : member.text;
    members.push(key + member.text);
    content += `${key}[${isSecret},${comparableText}]`;
  }
  if (sources !== undefined) content += stringifyCanonical(sources);
  if (provenance !== undefined)
    content += JSON.stringify([
      provenance.scopes.map(({ pillarenv, digests }) => [pillarenv, digests]),
      provenance.signature,
    ]);
  return { text: ['{', ...members, '}\n'].join(''), digest: hash('sha256', `{${content}}`) };
}

/** A digest of only what hooks see. Unlike that of `serializePolicy`, it ignores the sources, which a rewrap changes. */
export function digestPolicyContent({ pillar, secrets }: CompiledPillar): string {
  return serializePolicy({ pillar, secrets }).digest;
}

export function formatPolicy(pillar: Pillar): string {
  return serializePolicy({ pillar, secrets: [] }).text;
}

/**
 * Returns the names and values to compare, with each secret reduced to its ciphertext. The key ID, wrapped key and
 * nonces are left out because key rotation changes them without changing the secret.
 */
export function toComparableContent(pillar: Pillar, secrets: readonly string[] = listSealedNames(pillar)) {
  const sealed = new Set(secrets);
  const content: { [name: string]: Value } = Object.create(null);
  for (const [name, value] of Object.entries(pillar)) {
    content[name] = [sealed.has(name), sealed.has(name) ? extractCiphertext(value) : value];
  }
  return content;
}

/** Finds the secrets in a pillar that was read from a file. Only a secret can be an object with a `$enc` key. */
export function listSealedNames(pillar: Pillar): string[] {
  return Object.keys(pillar).filter((name) => isSealed(pillar[name]));
}

/**
 * Whether `previous` may contain plaintext that is encrypted in `current`. A field may have been moved as well as
 * encrypted.
 */
export function isNewlySealed(previous: Value | undefined, current: Value): boolean {
  if (previous === undefined || isSealed(previous)) return false;
  return countSealed(current) > countSealed(previous) || sealsPlaintext(previous, current);
}

function sealsPlaintext(previous: Value | undefined, current: Value): boolean {
  if (previous === undefined || isSealed(previous) || typeof current !== 'object' || current === null)
    return false;
  if (isSealed(current)) return true;
  return Object.entries(current).some(([key, member]) => sealsPlaintext(Object(previous)[key], member));
}

function countSealed(value: Value): number {
  if (typeof value !== 'object' || value === null) return 0;
  return isSealed(value)
    ? 1
    : Object.values(value).reduce<number>((sum, member) => sum + countSealed(member), 0);
}

function isSealed(value: Value | undefined): boolean {
  return isObject(value) && value.$enc !== undefined;
}

function extractCiphertext(value: Value): Value {
  const sealed = isObject(value) ? value.$enc : undefined;
  if (isObject(sealed) && Array.isArray(sealed.parts))
    return stringifyOrdered([sealed.merge ?? null, ...sealed.parts.map(extractCiphertext)]);
  // Anything that is not a well-formed secret is compared unchanged.
  return isObject(sealed) && typeof sealed.ct_b64 === 'string' ? sealed.ct_b64 : value;
}

function isObject(value: Value | undefined): value is { [name: string]: Value } {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
