import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { readOptionsFile } from '../src/master-installer/options-file.ts';

test('--options takes only an api_url that the Salt module would use', async () => {
  await using dir = await tempDir('options');
  const read = async (text: string) => {
    const file = path.join(dir.path, 'options.yaml');
    await writeFile(file, `api_url: ${text}`);
    return await readOptionsFile(file);
  };
  for (const url of ['foo', 'api.example:8443', 'https:api.example', 'https://', 'ftp://api.example'])
    await assert.rejects(read(url), /api_url must be a URL/u, url);
  await assert.rejects(read('http://api.example'), /api_url must be https/u);
  for (const text of [
    'https://api.example:8443/colonnade',
    'http://localhost:8080',
    'http://[::1]:8080',
    'http://api.example\napi_insecure_http: true',
  ])
    await assert.doesNotReject(read(text), text);
});
