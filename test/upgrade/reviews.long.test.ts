import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { copyStore, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '../support/temp.ts';
import { installRelease, LAST_RELEASE } from './release.ts';

const release = await installRelease(LAST_RELEASE);
const earlier = await import(path.join(release, 'packages/estate-store/src/index.ts'));

test('the last release refuses an estate with reviews, and its copy, until they are disabled', async () => {
  await using dir = await tempDir('reviews');
  const [file, copy] = [path.join(dir.path, 'estate.sqlite'), path.join(dir.path, 'copy.sqlite')];
  await using store = await openSqliteStore({ path: file });
  await using running = await earlier.openSqliteReader({ path: file });
  const switchReviews = (isOn: boolean) =>
    store.write({ mutations: [{ kind: 'reviews.switch', isOn }], events: [], by: 'test', atMs: 1 });
  await running.ping();
  await switchReviews(true);
  await assert.rejects(running.ping(), /run the newer program/u);
  await copyStore({ kind: 'sqlite', path: file }, { kind: 'sqlite', path: copy });
  // The runner would give an earlier writer our own thread, so only its reader is asked.
  await using ofCopy = await earlier.openSqliteReader({ path: copy });
  await assert.rejects(ofCopy.ping(), /run the newer program/u);
  await switchReviews(false);
  await running.ping();
});
