import { type FileHandle, open } from 'node:fs/promises';

/** Returns the prototype of every `FileHandle`, so that a test can watch one of its methods or make it fail. */
export async function getFileHandlePrototype(): Promise<FileHandle> {
  await using handle = await open(process.execPath);
  return Object.getPrototypeOf(handle);
}

/** Says whether each handle on which a mocked method was called is still open, in the order of first use. */
export function listOpenStates(calls: readonly { this: unknown }[]): ('open' | 'closed')[] {
  const handles = new Set(calls.map((call) => call.this as FileHandle));
  return Array.from(handles, ({ fd }) => (fd === -1 ? 'closed' : 'open'));
}
