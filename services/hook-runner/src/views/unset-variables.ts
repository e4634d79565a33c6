import { open } from 'node:fs/promises';

const SCRIPT_BYTES = 64 * 1024;
const MAX_WARNINGS = 10;
/** The arrays that the file at `RUDDER_NODE_IDS_PATH` defines. */
const NODE_ID_ARRAYS = ['RUDDER_NODE_IDS', 'RUDDER_UPDATED_NODE_IDS', 'RUDDER_UPDATED_POLICY_SERVER_IDS'];

/**
 * Returns a warning for each `RUDDER_…` variable that is used in a hook's first 64 KiB but is neither in `provided` nor
 * set by the hook.
 */
export async function checkUnsetVariables(file: string, provided: readonly string[]): Promise<string[]> {
  const script = (await readScript(file).catch(() => '')).replaceAll(/^[ \t]*#.*$/gmu, '');
  const used = new Set(script.match(/\bRUDDER_\w{1,64}/gu));
  const assigned = script.match(/\bRUDDER_\w{1,64}(?=:?=)/gu) ?? [];
  const defined = new Set([
    ...provided,
    ...assigned,
    ...(used.has('RUDDER_NODE_IDS_PATH') ? NODE_ID_ARRAYS : []),
  ]);
  return [...used.difference(defined)]
    .slice(0, MAX_WARNINGS)
    .map((name) =>
      NODE_ID_ARRAYS.includes(name) && provided.includes('RUDDER_NODE_IDS_PATH')
        ? `${name} is empty until the hook runs: . "$RUDDER_NODE_IDS_PATH"`
        : `${name} is not set for this event`,
    );
}

async function readScript(file: string): Promise<string> {
  await using handle = await open(file);
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(SCRIPT_BYTES), 0, SCRIPT_BYTES, 0);
  return buffer.toString('latin1', 0, bytesRead);
}
