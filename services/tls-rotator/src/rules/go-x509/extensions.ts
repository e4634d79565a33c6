import { assertParsable, constructedTag, DerReader, primitiveTag, TAG } from './der.ts';
import { checkAlternativeNames, checkNameConstraint } from './names.ts';

type Rule = { name: string; neverCritical?: true; check(value: DerReader): void };

const readItems = (value: DerReader, tag: number = TAG.sequence) => value.read(TAG.sequence).readList(tag);

/** The extensions that Go looks into, by OID. It accepts any contents in the others. */
const RULES: Readonly<Record<string, Rule>> = {
  '2.5.29.14': {
    name: 'subject key identifier',
    neverCritical: true,
    check: (value) => value.read(TAG.octets),
  },
  '2.5.29.15': { name: 'key usage', check: (value) => value.readBits() },
  '2.5.29.17': {
    name: 'subject alternative names',
    check: (value) => checkAlternativeNames(value.read(TAG.sequence)),
  },
  '2.5.29.19': {
    name: 'basic constraints',
    check(value) {
      const fields = value.read(TAG.sequence);
      fields.readFlag();
      if (fields.isAt(TAG.integer)) assertParsable(fields.readInt64() >= 0n, 'has a negative path length');
    },
  },
  '2.5.29.30': {
    name: 'name constraints',
    check(value) {
      const fields = value.read(TAG.sequence);
      const subtrees = [0, 1].flatMap(
        (number) => fields.readOptional(constructedTag(number))?.readList(TAG.sequence) ?? [],
      );
      value.expect(value.isEmpty && fields.isEmpty);
      assertParsable(subtrees.length > 0, 'has empty name constraints');
      for (const subtree of subtrees) checkNameConstraint(subtree);
    },
  },
  '2.5.29.31': {
    name: 'CRL distribution points',
    check(value) {
      for (const point of readItems(value)) {
        const names = point.readOptional(constructedTag(0))?.read(constructedTag(0));
        while (names?.isAt(primitiveTag(6))) names.readAny();
      }
    },
  },
  '2.5.29.32': {
    name: 'certificate policies',
    check(value) {
      const ids = readItems(value).map((policy) => policy.readOid({ isLimited: false }));
      assertParsable(new Set(ids).size === ids.length, 'lists a certificate policy twice');
    },
  },
  '2.5.29.33': {
    name: 'policy mappings',
    check(value) {
      for (const pair of readItems(value)) {
        pair.read(TAG.oid);
        pair.read(TAG.oid);
      }
    },
  },
  '2.5.29.35': {
    name: 'authority key identifier',
    neverCritical: true,
    check: (value) => value.read(TAG.sequence).readOptional(primitiveTag(0)),
  },
  '2.5.29.36': {
    name: 'policy constraints',
    check(value) {
      const fields = value.read(TAG.sequence);
      for (const tag of [primitiveTag(0), primitiveTag(1)]) if (fields.isAt(tag)) fields.readInt64(tag);
    },
  },
  '2.5.29.37': {
    name: 'extended key usage',
    check(value) {
      const usages = value.read(TAG.sequence);
      while (!usages.isEmpty) usages.readOid();
    },
  },
  '2.5.29.54': { name: 'limit on anyPolicy', check: (value) => value.readInt64() },
  '1.3.6.1.5.5.7.1.1': {
    name: 'authority information access',
    neverCritical: true,
    check(value) {
      for (const access of readItems(value)) {
        access.readOid();
        access.readOptional(primitiveTag(6));
      }
    },
  },
};

export function checkExtensions(extensions: DerReader): void {
  const seen = new Set<string>();
  for (const extension of extensions.readList(TAG.sequence)) {
    const id = extension.readOid();
    const isCritical = extension.readFlag();
    const { rest } = extension.read(TAG.octets);
    assertParsable(!seen.has(id), `has the extension ${id} twice`);
    seen.add(id);
    const rule = RULES[id];
    if (rule === undefined) continue;
    assertParsable(!(isCritical && rule.neverCritical), `marks its ${rule.name} as critical`);
    rule.check(new DerReader(rest, rule.name));
  }
}
