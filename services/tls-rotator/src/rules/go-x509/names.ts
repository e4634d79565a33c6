import { isUtf8 } from 'node:buffer';
import { isIP, isIPv6 } from 'node:net';
import { assertParsable, type DerReader, primitiveTag, TAG } from './der.ts';

type Rules = Readonly<Record<number, (value: DerReader) => boolean>>;

const EMAIL = primitiveTag(1);
const DNS = primitiveTag(2);
const URI = primitiveTag(6);
const IP = primitiveTag(7);

const isAscii = ({ text }: DerReader) => /^\p{ASCII}*$/u.test(text);

/** The string types that Go supports in a subject or issuer, by tag. Before 1.27, it refuses any other value. */
const STRING_TYPES: Rules = {
  12: ({ rest }) => isUtf8(rest),
  18: ({ text }) => /^[\d ]*$/u.test(text),
  19: ({ text }) => /^[A-Za-z\d '()+,\-./:=?*&]*$/u.test(text),
  20: () => true,
  22: isAscii,
  30: ({ rest }) => rest.length % 2 === 0 && isBasicPlane(Buffer.from(rest).swap16().toString('utf16le')),
};

const ALTERNATIVE_NAMES: Rules = {
  [EMAIL]: isAscii,
  [DNS]: isAscii,
  [URI]: ({ text }) => isUri(text),
  [IP]: ({ rest }) => rest.length === 4 || rest.length === 16,
};

const CONSTRAINTS: Rules = {
  [EMAIL]: (value) =>
    isAscii(value) && (value.text.includes('@') ? isMailbox(value.text) : isDomainSuffix(value.text)),
  [DNS]: ({ text }) => isDomainSuffix(text),
  [URI]: ({ text }) => isDomainSuffix(text) && (isIP(text) === 0 || text.includes('%')),
  [IP]: ({ rest }) => (rest.length === 8 || rest.length === 32) && isMask(rest.subarray(rest.length / 2)),
};

/** Checks the subject or the issuer. */
export function checkDistinguishedName(certificate: DerReader, part: string): void {
  for (const attributes of certificate.read(TAG.sequence, part).readList(TAG.set)) {
    for (const attribute of attributes.readList(TAG.sequence)) {
      attribute.readOid();
      const { tag, body } = attribute.readAny();
      assertParsable(tag in STRING_TYPES, `has an unsupported string type in its ${part}`);
      assertParsable(
        STRING_TYPES[tag]?.(body) === true,
        `has a character in its ${part} that the string's type forbids`,
      );
    }
  }
}

export function checkAlternativeNames(names: DerReader): void {
  while (!names.isEmpty) {
    const { tag, body } = names.readAny();
    assertParsable(ALTERNATIVE_NAMES[tag]?.(body) ?? true, 'has a malformed subject alternative name');
  }
}

export function checkNameConstraint(subtree: DerReader): void {
  const { tag, body } = subtree.readAny();
  assertParsable(CONSTRAINTS[tag]?.(body) ?? true, 'has a malformed name constraint');
}

function isBasicPlane(text: string): boolean {
  return !/[\p{Surrogate}\p{Noncharacter_Code_Point}\u{10000}-\u{10ffff}]/u.test(text);
}

function isMask(bytes: Buffer): boolean {
  return /^1*0*$/u.test([...bytes].map((byte) => byte.toString(2).padStart(8, '0')).join(''));
}

function isDomain(text: string): boolean {
  return text === '' || text.split('.').every((label) => /^[!-~]+$/u.test(label));
}

function isDomainSuffix(text: string): boolean {
  return isDomain(text.replace(/^\.(?=.)/su, ''));
}

function isMailbox(text: string): boolean {
  const quoted = /^"(?:[^\0\t\n\r"\\]|\\[^\0\n\r])*"@([^@]*)$/su.exec(text);
  if (quoted !== null) return isDomain(quoted[1] ?? '');
  const [, local = '', domain = ''] = /^((?:[\w!#$%&'*+\-/=?^`{|}~.]|\\.)+)@([^@]*)$/su.exec(text) ?? [];
  return !local.replaceAll(/\\(.)/gsu, '$1').split('.').includes('') && isDomain(domain);
}

const hasValidEscapes = (text: string) => !/%(?![\da-f]{2})/iu.test(text);

/** Follows Go's `net/url`, which accepts and refuses other strings than `URL` does. */
function isUri(text: string): boolean {
  const match = /^(?:([a-z][a-z\d+.-]*):)?([^?#]*)[^#]*(.*)$/isu.exec(text) ?? [];
  const [, scheme = '', rest = '', fragment = ''] = match;
  if (!/^[ -"$-~]*(?:#\p{ASCII}*)?$/u.test(text) || !hasValidEscapes(fragment)) return false;
  if (!rest.startsWith('/')) return scheme !== '' || (!/^[^/]*:/u.test(rest) && hasValidEscapes(rest));
  const [, user = '', host = ''] = /^\/\/(?:([^/]*)@)?([^/]*)/u.exec(rest) ?? [];
  return hasValidEscapes(rest) && /^[\w\-.:~!$&'()*+,;=%@]*$/u.test(user) && isUriHost(host, scheme);
}

function isUriHost(host: string, scheme: string): boolean {
  if (!isDomain(host) || !/^(?:[\w\-.~!$&'()*+,;=:[\]<>"]|%25)*$/u.test(host)) return false;
  if (host.includes('[')) return isIPv6(/^\[([^[%]*)(?:%25[^[]+)?\](?::\d*)?$/u.exec(host)?.[1] ?? '');
  return /^https?$/iu.test(scheme) ? /^[^:]*(?::\d*)?$/u.test(host) : /^[^:]*$|:\d*$/u.test(host);
}
