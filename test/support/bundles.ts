import { writeFile } from 'node:fs/promises';
import { programOf } from '../../packages/service-kit/src/programs.ts';

export { programOf };

/** The command for `node FILE`: its bundle under `npm test`, and otherwise its source. */
export const cliProgram = (): string => programOf('colonnade');

/** Writes a program for `node FILE …` that runs the command. */
export async function writeCli(file: string): Promise<void> {
  await writeFile(file, `require(${JSON.stringify(cliProgram())});\n`);
}
