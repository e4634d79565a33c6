import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { toScopedPillarKey } from './owned-estate.ts';
import { listSecretMarkers } from './secret-markers.ts';
import { createMoveSuggester, type LocatedSecret } from './suggest-move.ts';

const toScope = (id: string) => ({ kind: 'collection', id }) as const;
const sealed = (digit: string) => ({ '!sealed': digit.repeat(12) });
const STORED_SECRET = { '!secret': null };

test('a renamed field and a renamed collection each get their own entry, even if their pillars are alike', () => {
  const stored: Record<string, Value> = { shop: { pw: sealed('a') }, staging: { pw: sealed('b') } };
  const files: Record<string, Value> = { shop: { password: STORED_SECRET }, stage: { pw: STORED_SECRET } };
  const buildIndex = (outlines: Record<string, Value>, toEntry: (outline: Value) => object) => ({
    collections: new Set(Object.keys(outlines)),
    pillars: new Map(
      Object.entries(outlines).map(([id, outline]) => [
        toScopedPillarKey(toScope(id), 'db'),
        { scope: toScope(id), ...toEntry(outline) },
      ]),
    ),
  });
  const estate = buildIndex(stored, (value) => ({
    pillar: {
      name: 'db',
      isSecret: true,
      value: joinOutline({ $enc: { ct_b64: 'x' } }, { value, hidden: false }),
    },
  }));
  const fileIndex = buildIndex(files, (form) => ({ name: 'db', form }));
  const moves = { collections: new Map(), pillars: new Map(), fields: new Map() };
  const suggester = createMoveSuggester(estate as never, fileIndex as never, moves);
  const suggest = (id: string) =>
    suggester.forNew({
      ...listSecretMarkers(files[id])[0],
      scope: toScope(id),
      name: 'db',
    } as LocatedSecret) ?? '';
  assert.match(suggest('shop'), /from: "collection shop db:pw", to: "collection shop db:password"/u);
  assert.match(suggest('stage'), /from: "collection staging", to: "collection stage"/u);
});
