// A hook for every event, which saves its variables and the files that they name.
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Installation } from './installation.ts';

export type HookRun = { event: string; variables: Record<string, string>; files: Record<string, string> };

const renderHookScript = (event: string, runsDir: string) => `#!/bin/bash
# HOOK_WARN_TIMEOUT = 200 seconds
# HOOK_KILL_TIMEOUT = 300 seconds
run=$(mktemp -d '${runsDir}/../${event}.XXXXXX')
for name in $(compgen -e); do
  printf '%s=%s\\0' "$name" "\${!name}"
  if [[ $name =~ _(PATH|FILE|DIRECTORY) && -e \${!name} ]]; then cp -RL "\${!name}" "$run/$name"; fi
done > "$run/variables"
mv "$run" '${runsDir}'
`;

/** @returns a function that waits for background work to end, and returns the runs since its last call */
export async function recordHooks({
  dir,
  hooksDir,
  settle,
}: Installation): Promise<() => Promise<HookRun[]>> {
  await settle();
  const runsDir = path.join(dir, 'hook-runs');
  await mkdir(runsDir);
  for (const entry of await readdir(hooksDir, { withFileTypes: true }))
    if (entry.isDirectory())
      await writeFile(path.join(hooksDir, entry.name, '00-record'), renderHookScript(entry.name, runsDir), {
        mode: 0o755,
      });
  return async () => {
    await settle();
    return await Promise.all((await readdir(runsDir)).map((name) => takeRun(path.join(runsDir, name))));
  };
}

async function takeRun(folder: string): Promise<HookRun> {
  const { variables = '', ...files } = await readFiles(folder);
  await rm(folder, { recursive: true });
  const pairs = variables
    .split('\0')
    .slice(0, -1)
    .map((assignment) => assignment.split(/=(.*)/su, 2));
  return { event: path.parse(folder).name, variables: Object.fromEntries(pairs), files };
}

/** Reads all files in a folder, by their relative paths. */
export async function readFiles(folder: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const file = path.join(entry.parentPath, entry.name);
    if (entry.isFile()) files[path.relative(folder, file)] = await readFile(file, 'utf8');
  }
  return files;
}
