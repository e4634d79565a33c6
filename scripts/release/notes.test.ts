import assert from 'node:assert/strict';
import { test } from 'node:test';
import { extractReleaseNotes } from './notes.ts';

const BASE = 'https://example.com/blob/v1.1.0/';
const CHANGELOG = `# Changelog

## 1.1.0

### Added

See [the guide](guide/a.md#b), [below](#100) and [Salt](https://example.org/salt).

## 1.0.0

Older.
`;

test("release notes are one version's section, with absolute links", () => {
  assert.equal(
    extractReleaseNotes(CHANGELOG, '1.1.0', BASE),
    `### Added\n\nSee [the guide](${BASE}guide/a.md#b), [below](${BASE}CHANGELOG.md#100) and [Salt](https://example.org/salt).`,
  );
  assert.throws(() => extractReleaseNotes(CHANGELOG, '1.1', BASE), /says nothing about 1\.1\./u);
});
