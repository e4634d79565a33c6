import { writeFile } from 'node:fs/promises';
import { programOf } from '../../packages/service-kit/src/programs.ts';

export { programOf };

/** Returns the CLI file for `node FILE`: the bundle under `npm test`, and the source otherwise. */
export const cliProgram = (): string => programOf('colonnade');

/** Writes a script that runs the CLI when started with `node FILE …`. */
export async function writeCli(file: string): Promise<void> {
  await writeFile(file, `require(${JSON.stringify(cliProgram())});\n`);
}
